/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_JAVA_TEXT_H
#define SERVER_COMMANDS_JAVA_TEXT_H

/*
 * Texts in the form that Java gives them, which other people's scripts read: times in the local time
 * zone, numbers in hexadecimal, and transactions as TxnLogToolkit prints them since 3.10.
 */
#include <stdint.h>

#include "common/buf.h"
#include "common/proto/txn.h"

/* 1/1/70, 12:00:00 AM UTC, as DateFormat has it for an American. */
void java_put_short_date(struct buf *out, int64_t wall_ms);
/* Jan 1, 1970, 12:00:00 AM */
void java_put_medium_date(struct buf *out, int64_t wall_ms);

/* One txn without its line end, which may hold line ends itself: an ACL brings its own, and data stand
 * there as they are. */
void java_put_txn(struct buf *out, const struct txn *txn);

/* Writes the text to standard output. On a terminal, bytes that would control it are shown as '?'. */
void java_print(const struct buf *text);

#endif
