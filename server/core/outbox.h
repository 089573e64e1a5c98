/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_OUTBOX_H
#define SERVER_CORE_OUTBOX_H

/*
 * Gathers the actions that a shell carries out once for many steps, so that one write for each connection and one fsync for
 * all are enough. The shell owns it, and empties the fields itself. Pure.
 */
#include <stdbool.h>

#include "common/buf.h"
#include "common/list.h"
#include "server/core/peer_action.h"

struct outbox {
    struct buf log_batch;  /* PEER_DO_LOG: struct log_entry_head and its bytes each */
    struct list dirty;     /* PEER_DO_FLUSH: struct client.dirty, each client once */
    bool snapshot_due;     /* PEER_DO_SNAPSHOT */
    struct buf quota_note; /* PEER_DO_TELL_QUOTA: the first one, as text */
};

void outbox_init(struct outbox *o);
void outbox_fini(struct outbox *o);

/* Keeps an action of those four types, and ignores any other. A peer_action_fn whose arg is the outbox. */
void outbox_take(void *outbox, const struct peer_action *a);

#endif
