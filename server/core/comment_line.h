/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_COMMENT_LINE_H
#define SERVER_CORE_COMMENT_LINE_H

/*
 * Prints and parses the lines of numbers that zkserver appends to the text of a configuration, such
 * as "\n#lineage=1,2,aa,2". Apache's servers skip such a line as a comment. A line starts with a
 * key, which ends with the version of the line's format and a comma. The numbers that follow are
 * hexadecimal and not negative. The module does no I/O.
 */
#include "common/buf.h"
#include "common/proto/wire.h"

enum { COMMENT_LINE_FIELDS_MAX = 10 };

void comment_line_print(struct buf *out, const char *key, const int64_t *fields, int count);
/* Finds the line that starts with key in text, and stores its count numbers in fields. Returns
 * false if the line is missing or malformed, in which case the fields are undefined. */
bool comment_line_parse(struct slice text, const char *key, int64_t *fields, int count);

#endif
