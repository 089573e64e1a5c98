/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_EXPORT_PARSER_H
#define CLI_EXPORT_PARSER_H

/* Parses and validates an export file (docs/dev/export.md), one line at a time. This module is pure
 * (it does no I/O). */
#include "cli/export_acl.h"
#include "cli/export_record.h"

enum export_line { EXPORT_LINE_RECORD, EXPORT_LINE_OTHER, EXPORT_LINE_ERROR };

/* The state of the parser. Initialize it to all zeros. */
struct export_parser {
    size_t line; /* the number of the last line parsed, counted from 1 */
    /* The parsed record. It is valid after export_parser_feed returns EXPORT_LINE_RECORD, until the
     * next line is fed. */
    struct export_record record;
    /* The error message, which is set when export_parser_feed returns EXPORT_LINE_ERROR. The caller
     * must not feed any more lines after an error. */
    char error[256];
    bool has_header;
    bool has_end;
    struct buf path;
    struct buf data;
    struct acl_builder acl;
};

void export_parser_fini(struct export_parser *p);
/* Parses the next line of the export. len includes the line's newline, if it has one. */
enum export_line export_parser_feed(struct export_parser *p, const char *line, size_t len);
/* Returns an upper bound on the number of JSON values and keys in a line. The JSON parser allocates
 * memory for each of them. */
size_t export_count_tokens(const char *line, size_t len);
/* Checks, at the end of the input, that the export is complete. Returns false and sets p->error if
 * the export is empty or truncated. */
bool export_parser_finish(struct export_parser *p);

#endif
