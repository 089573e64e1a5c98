/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_TXNLOG_COVERED_H
#define SERVER_STORE_TXNLOG_COVERED_H

/*
 * Decides whether damage in a log file is "covered", which means that it can hold only txns that
 * the reader already has, usually from a snapshot (L4). There are two proofs:
 *
 *  - The next valid record in the file is no later than the first txn that the reader needs. The
 *    damage may then have any shape and size.
 *  - The damage is a single record whose end is known, and the reader has the txn that belongs in
 *    that place. This also works for the last txns of an epoch, which no valid record follows.
 *
 * The module only reads the file.
 */
#include "server/store/txnlog_file.h"

struct txnlog_place {
    int64_t offset;        /* of a record, or 0 for the file's header */
    int64_t previous_zxid; /* every txn from this offset on is later */
};

/* Moves *place past the damage there, if the txns up to covered_zxid include all that it can hold.
 * Damage at the end of the last file is never skipped, because recovery truncates it. Returns 1 if
 * *place has moved, 0 if it has not, or -errno. */
int txnlog_skip_covered(struct txnlog_file *f, bool is_last_file, int64_t covered_zxid,
                        struct txnlog_place *place);

#endif
