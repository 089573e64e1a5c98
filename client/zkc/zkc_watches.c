/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_watches.h"

#include "common/log.h"
#include "client/libzookeeper/private_calls.h"
#include "client/libzookeeper/transport.h"
#include "client/reply_headers.h"
#include "client/zkc/zkc_call.h"

/* The setWatches requests are kept small. The server then accepts them even if its size limit
 * (jute.maxbuffer) is lower than the mount option max_data= suggests. */
static const struct watch_restore_limits limits = { .packet_bytes = 8192, .window = 128 };

enum { FAILURES_MAX = 5 };

void zkc_watches_init(struct zkc *z)
{
    watch_restore_init(&z->watches.restore, &limits);
}

static void drop_watches(struct zkc *z, struct String_vector *paths)
{
    for (int32_t i = 0; i < paths->count; i++) {
        libzookeeper_remove_watches(z->io.zh, paths->data[i]);
    }
    paths->count = 0;
}

void zkc_watches_on_request(void *arg, struct SetWatches *watches)
{
    struct zkc *z = arg;
    if (z->watches.failures >= FAILURES_MAX) {
        log_warn("zkc",
                 "%u connections in a row ended while %d watches were being restored; check the "
                 "servers' limit on watches. Rereading all znodes",
                 z->watches.failures,
                 watches->dataWatches.count + watches->existWatches.count +
                     watches->childWatches.count);
    }
    if (atomic_exchange(&z->watches.are_unreliable, false) || z->watches.failures >= FAILURES_MAX) {
        z->watches.failures = 0;
        drop_watches(z, &watches->dataWatches);
        drop_watches(z, &watches->existWatches);
        drop_watches(z, &watches->childWatches);
        pthread_mutex_lock(&z->lock);
        z->has_no_watches = true;
        pthread_mutex_unlock(&z->lock);
    }
    watch_restore_begin(&z->watches.restore, watches);
}

bool zkc_watches_send(struct zkc *z)
{
    struct watch_restore *restore = &z->watches.restore;
    for (const struct buf *frame; (frame = watch_restore_peek(restore)) != NULL;) {
        /* Flush libzookeeper's queue, so that its addauth requests and its own setWatches request
         * are sent first. */
        libzookeeper_flush(z->io.zh, 0);
        transport_flush(z->io.socket);
        if (!transport_insert(z->io.socket, buf_head(frame), buf_readable(frame))) {
            return false;
        }
        watch_restore_note_sent(restore);
    }
    return true;
}

void zkc_watches_on_reply(struct zkc *z, const struct reply_header_fields *head)
{
    if (head->xid != WATCH_RESTORE_XID) {
        return;
    }
    if (!watch_restore_on_reply(&z->watches.restore, head->err)) {
        log_debug("zkc", "cannot restore watches: %s", zerror(head->err));
        atomic_store(&z->dial.is_unfit, true);
    } else if (zkc_watches_are_restored(z)) {
        z->watches.failures = 0;
    }
}

void zkc_watches_on_closed(struct zkc *z)
{
    if (!zkc_watches_are_restored(z)) {
        z->watches.failures++;
        watch_restore_reset(&z->watches.restore);
    }
}

bool zkc_watches_are_restored(const struct zkc *z)
{
    return watch_restore_is_done(&z->watches.restore);
}
