/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_DOUBT_H
#define SERVER_STORE_DOUBT_H

/*
 * Keeps the two files by which recovery tells a log that has lost acknowledged txns from one that a
 * crash has merely torn. Both lie beside the log, and other servers ignore them.
 *
 *   ackedZxid   The "mark": the history has been durable up to this zxid (D10). The log overwrites
 *               it after each sync and before the ack, but does not sync it, so it is only a lower
 *               bound. A missing or garbled file counts as 0.
 *   inDoubt     This empty file says that the log may lack acknowledged txns, and that the server
 *               has had no leader's history since (D9). An only voter gets it from `txnlog chop`,
 *               as the operator's consent to start without them (D11).
 *
 * Unless they say otherwise, the functions return 0 or -errno.
 */
#include "server/store/fsops.h"

#define DOUBT_MARK_NAME "ackedZxid"
#define DOUBT_NAME      "inDoubt"

/* Returns the mark, or -errno. */
int64_t doubt_read_mark(const struct fsops *fs, const char *log_dir);
/* Opens or creates the mark. Returns a descriptor for doubt_write_mark, or -errno. */
int doubt_open_mark(const struct fsops *fs, const char *log_dir);
/* Overwrites the mark with one call, and does not sync it. */
int doubt_write_mark(const struct fsops *fs, int fd, int64_t zxid);
/* Durably sets the mark to zxid, up to which the history must be durable. */
int doubt_set_mark(const struct fsops *fs, const char *log_dir, int64_t zxid);
/* Durably lowers the mark to zxid, if it is higher. Call it before every intended cut. */
int doubt_lower_mark(const struct fsops *fs, const char *log_dir, int64_t zxid);

/* Returns 1 if the file inDoubt exists, 0 if it does not, or -errno. */
int doubt_exists(const struct fsops *fs, const char *log_dir);
/* These functions durably create and remove the file inDoubt. */
int doubt_begin(const struct fsops *fs, const char *log_dir);
int doubt_end(const struct fsops *fs, const char *log_dir);

#endif
