/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_LINE_HISTORY_H
#define CLI_LINE_HISTORY_H

/*
 * Entered lines, kept between sessions in ~/.zkcli_history or the file that ZKCLI_HISTORY names (empty:
 * none), readable for the user only. Each is added as it is entered, so that several shells may share the
 * file. Lines with credentials (addauth) are not kept, nor are those that begin with a blank.
 */
#include <histedit.h>

struct line_history {
    History *lines; /* libedit's */
    char *file;     /* owned; NULL: not kept */
};

void line_history_init(struct line_history *h);
void line_history_fini(struct line_history *h);
void line_history_add(struct line_history *h, const char *line);

#endif
