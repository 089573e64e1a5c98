/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_CHANGE_TEXT_H
#define SERVER_COMMANDS_CHANGE_TEXT_H

/* Formats one change of `zkserver history`, as zkserver-tools(8) describes. No byte of a client can control a terminal or
 * begin a line of the output. Pure. */
#include "server/commands/audit_index.h"
#include "server/tree/txn_ops.h"

struct change {
    const struct txn_op *op;
    const struct slice *old_data;          /* setData, delete; NULL: unknown */
    const struct audit_identity *identity; /* NULL: unknown */
};

void change_put_text(struct buf *out, const struct change *c);
void change_put_json(struct buf *out, const struct change *c);

#endif
