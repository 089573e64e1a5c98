/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_CHANGE_TEXT_H
#define SERVER_COMMANDS_CHANGE_TEXT_H

/* Formats one change for the output of `zkserver history`, as zkserver-tools(8) describes. Data
 * from clients is escaped, so that it cannot control a terminal or forge a line of the output. This
 * module does no I/O. */
#include "server/commands/audit_index.h"
#include "server/tree/txn_ops.h"

struct change {
    const struct txn_op *op;
    /* The data before a setData or delete, or NULL if it is unknown. */
    const struct slice *old_data;
    const struct audit_identity *identity; /* the client that made the change, or NULL if unknown */
};

void change_put_text(struct buf *out, const struct change *c);
void change_put_json(struct buf *out, const struct change *c);

#endif
