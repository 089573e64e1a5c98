/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_EXPORT_PARSER_H
#define CLI_EXPORT_PARSER_H

/* Parses and checks an export (docs/dev/export.md), a line at a time. Pure. */
#include "cli/export_acl.h"
#include "cli/export_record.h"

enum export_line { EXPORT_LINE_RECORD, EXPORT_LINE_OTHER, EXPORT_LINE_ERROR };

/* Starts as all zeros. */
struct export_parser {
    size_t line;                 /* the number of the last one, from 1 */
    struct export_record record; /* after EXPORT_LINE_RECORD, until the next line */
    char error[256];             /* after EXPORT_LINE_ERROR; no more lines may follow */
    bool has_header;
    bool has_end;
    struct buf path;
    struct buf data;
    struct acl_builder acl;
};

void export_parser_fini(struct export_parser *p);
/* The line includes its newline, if it has one. */
enum export_line export_parser_feed(struct export_parser *p, const char *line, size_t len);
/* An upper bound on the JSON values and keys of a line, each of which costs an allocation. */
size_t export_count_tokens(const char *line, size_t len);
/* At the end of the input. False, with p->error, if the export is truncated. */
bool export_parser_finish(struct export_parser *p);

#endif
