/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_ERROR_STREAM_H
#define CTL_BASE_ERROR_STREAM_H

/*
 * Writes to standard error, and can limit the wait for its reader. A follower that waited without
 * a limit would keep its turn, and so stop its whole group.
 *
 * Under a limit, the reader counts as stalled if it takes nothing for that long, so a reader that
 * is merely slow loses nothing. Output is then dropped until there is room again, and a notice
 * marks the gap, as it does after a write has failed. A request to exit also ends the wait for a
 * stalled reader.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Sets the limit, or removes it if the duration is CTL_NEVER. It applies only to the calling
 * thread, which must not use signals_limit_calls, and child processes do not inherit it. A regular
 * file gets no limit, because a network file system may store a write that was interrupted. */
void error_stream_limit_waits(int64_t duration_ms);

void error_stream_write(const void *bytes, size_t len);

/* Prints the notice if output has been dropped. Returns false if the reader is still stalled, so
 * that the notice remains due. Without a limit, the function waits for the reader, unless a signal
 * has requested an exit. */
bool error_stream_announce_loss(void);

#endif
