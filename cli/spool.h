/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_SPOOL_H
#define CLI_SPOOL_H

/* A spool is temporary storage for messages. The caller first writes all messages, and then reads
 * them back in the same order. When the messages exceed a few megabytes, the spool moves them from
 * memory to an unnamed file in $TMPDIR. The functions that can fail return 0 or -errno. */
#include <stdio.h>

#include "common/proto/wire.h"

/* Initialize a spool to all zeros. */
struct spool {
    struct buf memory;
    FILE *file; /* NULL while all messages fit in memory */
};

const char *spool_directory(void);
int spool_write(struct spool *s, const struct buf *message);
/* Ends the writing, and prepares the spool for reading from the first message. */
int spool_rewind(struct spool *s);
/* Reads the next message into *message, which is valid until the next call. Sets *message to
 * SLICE_NULL when no messages are left. */
int spool_read(struct spool *s, struct slice *message);
void spool_fini(struct spool *s);

#endif
