/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_PASS_H
#define FUSEFS_CORE_FILE_PASS_H

/*
 * This module decides which version of a file a reader gets when the file has changed since the
 * reader opened it or last read it. A pass is the series of reads from the start of the file to the
 * read that reaches its end. All reads of one pass see the same version, unless a newer version
 * only adds bytes at the end (handle_is_continued) or the reader acquires a lock. A reader that is
 * not in a pass gets the latest version, and begins a new pass with it.
 *
 *     open, or read at offset 0                read at or beyond the end (EOF)
 *     --------------------------> in a pass ----------------------------------> not in a pass
 *                                 reads get the                                 the next read gets
 *                                 pass's version                                the latest version
 *
 * The first pass begins at the open, so that a program can open a file, query its size and read it,
 * and see one version throughout. This holds only if the first read follows within PASS_OPEN_MS,
 * and if the reader cannot know about the change. A program that keeps a file open without reading
 * it therefore gets the latest version when it finally reads.
 *
 * A buffered reader, or sendfile, can meet the end of the file in a call that still returns bytes.
 * Its caller then asks again, and would get the tail of a longer version. The read that repeats the
 * first EOF therefore still belongs to the pass. This module does no I/O.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A first read that comes within this many milliseconds of the open gets the version of the file
 * that was current at the open. */
enum { PASS_OPEN_MS = 100 };

struct pass {
    int64_t opened_ms; /* monotonic time of the open */
    bool has_read;     /* the file has been read since the open */
    bool is_outdated;  /* the reader may know that the file has changed since the open */
    size_t from;       /* `from` and `to` are the byte range of the last read */
    size_t to;
    bool is_over;     /* the last read has returned end of file */
    bool has_met_end; /* the last read was the first to do so, exactly at the end */
};

/* Returns true if a read at this offset must be served from the version of the file that the reader
 * already holds, and not from the latest version. */
bool pass_goes_on(const struct pass *p, size_t offset, int64_t now_ms);
/* Returns true if a stat by a reader at this offset must report len, the size of the version of the
 * file that is being read. A reader that has reached the end of that version gets the latest size
 * instead, so that it can see whether the file has grown. */
bool pass_keeps_size(const struct pass *p, size_t offset, size_t len, int64_t now_ms);
/* Returns true if a read at this offset continues the previous read. The offset may lie within the
 * previous read's range, because a shell seeks back to the end of the line that it has consumed. */
bool pass_is_sequential(const struct pass *p, size_t offset);
/* Returns true if a read at this offset repeats the read that has first met the end of the file. */
bool pass_repeats_end(const struct pass *p, size_t offset);

/* Records a read at this offset from a version of the file that is len bytes long. */
void pass_note_read(struct pass *p, size_t offset, size_t len);
/* Ends the pass, so that not even a repeated EOF belongs to it. */
void pass_end(struct pass *p);

#endif
