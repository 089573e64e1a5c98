/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_SPOOL_H
#define CLI_SPOOL_H

/* Messages that are all written first, and then read in that order. Beyond a few megabytes they are kept in an unnamed file in
 * $TMPDIR. Functions return 0 or -errno. */
#include <stdio.h>

#include "common/proto/wire.h"

/* Starts as all zeros. */
struct spool {
    struct buf memory;
    FILE *file; /* or NULL */
};

const char *spool_directory(void);
int spool_write(struct spool *s, const struct buf *message);
/* Ends the writing. */
int spool_rewind(struct spool *s);
/* *message is valid until the next call, and null at the end. */
int spool_read(struct spool *s, struct slice *message);
void spool_fini(struct spool *s);

#endif
