/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_TXNLOG_KEEP_H
#define SERVER_STORE_TXNLOG_KEEP_H

/*
 * Keeps the bytes that recovery is about to remove from the end of the log. They may be a write
 * that a power failure has torn, or acknowledged txns that the disk has damaged, and recovery
 * cannot tell which. Only zeros and the beginning of one last record are removed without a copy,
 * because that is what a killed server leaves.
 *
 * A copy is a log header followed by the removed bytes. It lies beside the log, under a name such
 * as damaged-9f3a12bc.log.1, which no server reads. The digits are a checksum of the bytes, so a
 * repeated start makes no second copy. A copy is no more readable than its log, and takes at most a
 * tenth of the free space. Only the operator deletes copies.
 */
#include "server/store/txnlog_reader.h"

/* Copies the bytes after the reader's last txn, and logs the warnings. Returns the reader's tail,
 * with an additional cut if bytes after zeros were copied. Its `reason` still belongs to the
 * reader. A failed copy never keeps the server from starting. The reader must be at its end. */
struct txnlog_tail txnlog_keep(const struct fsops *fs, const char *dir,
                               const struct txnlog_reader *reader, size_t entry_bytes_max);
/* Returns true if txnlog_keep would find bytes to copy. Changes no file. */
bool txnlog_keep_is_needed(const struct fsops *fs, const char *dir,
                           const struct txnlog_reader *reader, size_t entry_bytes_max);

#endif
