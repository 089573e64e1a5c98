/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_COMPLETION_H
#define CLI_COMPLETION_H

/*
 * What may follow what has been typed: commands for the first word, their options after a dash, and
 * znodes, for which the server is asked. It has half a second; then there is nothing to offer.
 */
#include <stddef.h>

#include "cli/cli.h"

struct completion {
    char **candidate; /* whole words, sorted; owned, with the strings */
    size_t count;
    size_t
        shown_from; /* offset in each of what is new to a reader: the name behind the last slash */
    size_t typed;   /* bytes before the cursor that text takes the place of */
    char *text;     /* what all candidates begin with, as it is typed; owned, NULL without any */
};

/* line ends at the cursor. */
void completion_find(struct cli *cli, const char *line, struct completion *c);
void completion_free(struct completion *c);

#endif
