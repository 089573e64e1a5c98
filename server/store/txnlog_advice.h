/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_TXNLOG_ADVICE_H
#define SERVER_STORE_TXNLOG_ADVICE_H

/*
 * Chooses the repair to advise for a damaged log file. The first of these that applies wins:
 *
 *      only the header is damaged              write the magic number again    loses nothing
 *      only a length or end mark is damaged    write it again                  loses nothing
 *      the next file begins where this ends    txnlog chop                     loses nothing
 *      a snapshot has the file's last txn      txnlog chop, or move files away loses nothing
 *      otherwise                               txnlog chop, or move files away
 *
 * A repair deals with one damaged place, and the next start judges the log again. Damage that the
 * snapshot is known to cover needs no repair (txnlog_covered.h). These functions only read files.
 */
#include "server/store/txnlog_file.h"
#include "server/store/version_dir.h"

struct txnlog_damage {
    const struct fsops *fs;
    const char *dir;
    const char *path;
    size_t entry_bytes_max;
    int64_t offset;         /* of the record that cannot be read, or 0 for the file's header */
    bool follows_damage;    /* the reader has skipped earlier damage in this file */
    int64_t previous_zxid;  /* of the last valid record before the damage, or 0 */
    int64_t snapshot_zxid;  /* the server does not need the txns up to this zxid */
    int64_t next_file_zxid; /* the first zxid of the next log that the server would read, or 0 */
    const struct version_file *later_files; /* all logs after this one, oldest first */
    size_t later_count;
};

/* Returns the advice in whole sentences. The caller frees it. */
char *txnlog_advise(const struct txnlog_damage *damage);

/* Returns the advice for a file that seems to end at the offset, although txns are missing between
 * it and the next file. Returns NULL unless valid txns after the offset lead up to that file. Any
 * other txns there are the remains of a torn write, and a repair must not bring them back. */
char *txnlog_advise_on_gap(const struct txnlog_damage *damage);

#endif
