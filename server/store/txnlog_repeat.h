/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_TXNLOG_REPEAT_H
#define SERVER_STORE_TXNLOG_REPEAT_H

/*
 * Detects whether a log record is an exact repeat of an earlier record in a log file (L12). When
 * the synchronisation of an Apache follower fails, the follower logs the same txns again at its
 * next attempt (ZOOKEEPER-4394). This gives a sequence of zxids such as 1 2 3 4 5 6 3 4 5 6 7. For
 * a failed multi, only the txn headers must be equal, because Apache's leader changes the types of
 * the multi's operations when it applies the multi.
 *
 * Each search continues after the previous match, so a series of repeated records requires reading
 * the file only once. This module is not thread-safe.
 */
#include "server/store/txnlog_file.h"

/* The state that is kept between searches. Initialise it to zero before the first search. */
struct txnlog_repeat {
    char *path; /* owned; the path of the open log file, or NULL if no file is open */
    struct txnlog_file file;
    int64_t offset; /* the file offset just after the last matching record */
};

/* Searches the log file at path, before the offset `end`, for a record that equals `record`.
 * Returns 1 if there is such a record, 0 if there is none, or -errno. */
int txnlog_repeat_find(struct txnlog_repeat *r, const struct fsops *fs, const char *path,
                       int64_t end, const struct txnlog_record *record);
void txnlog_repeat_fini(struct txnlog_repeat *r);

#endif
