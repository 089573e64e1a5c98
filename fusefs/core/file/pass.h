/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_PASS_H
#define FUSEFS_CORE_FILE_PASS_H

/*
 * Which version of a file a reader gets who holds one that is not the present one any more. A pass, from a read at the start
 * of the file to the read that finds its end, sees one version. Who is in no pass sees the present.
 *
 *      open, or a read at 0                       a read beyond what there is: "the end"
 *   ------------------------> in a pass ------------------------------------------------> in none
 *                             each read: the pass's version                  each read: the present one,
 *                                                                            where a pass begins with it
 *
 * The first pass begins with the open, for as long as programs take to open a file, ask for its size and read, and unless
 * the reader may know of the change: who keeps a file open unread gets the present when he comes to it. Pure.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Between the open and the first read of a pass; ms. */
enum { PASS_OPEN_MS = 100 };

struct pass {
    int64_t opened_ms; /* monotonic */
    bool has_read;     /* since the open */
    bool is_outdated;  /* the reader may know of a change since the open */
    size_t from;       /* the range of the last read */
    size_t to;
    bool is_over;      /* the reader was told that there is no more */
};

/* Whether a read at this offset belongs to the pass, and not to the present version. */
bool pass_goes_on(const struct pass *p, size_t offset, int64_t now_ms);
/* Whether who asks for the file's size before he reads on at this offset is told that of his version, which has this length.
 * At its end he wants to know whether there is more by now. */
bool pass_keeps_size(const struct pass *p, size_t offset, size_t len, int64_t now_ms);
/* Whether a read at this offset continues the previous one. A shell seeks back to the end of the line it has used. */
bool pass_is_sequential(const struct pass *p, size_t offset);

/* Notes a read that is answered from a version of that length. */
void pass_note_read(struct pass *p, size_t offset, size_t len);

#endif
