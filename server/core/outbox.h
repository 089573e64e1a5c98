/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_OUTBOX_H
#define SERVER_CORE_OUTBOX_H

/*
 * Collects the actions from many calls of peer_step, so that the I/O layer can execute them
 * together, with one write per connection and one fsync for all log entries. The I/O layer owns the
 * outbox and empties its fields. The module itself does no I/O.
 */
#include <stdbool.h>

#include "common/buf.h"
#include "common/list.h"
#include "server/core/peer_action.h"

struct outbox {
    /* For each PEER_DO_LOG, a struct log_entry_head followed by the entry's bytes. */
    struct buf log_batch;
    struct list dirty; /* clients that got PEER_DO_FLUSH, each linked once through client.dirty */
    bool snapshot_due; /* set by PEER_DO_SNAPSHOT */
    /* A log message about an exceeded soft quota (PEER_DO_TELL_QUOTA). Only the first such message
     * is kept until the I/O layer empties this buffer. */
    struct buf quota_note;
};

void outbox_init(struct outbox *o);
void outbox_fini(struct outbox *o);

/* Stores the action in the outbox if its type is PEER_DO_LOG, PEER_DO_FLUSH, PEER_DO_SNAPSHOT or
 * PEER_DO_TELL_QUOTA, and ignores any other action. The function can be used as a peer_action_fn
 * whose arg is the outbox. */
void outbox_take(void *outbox, const struct peer_action *a);

#endif
