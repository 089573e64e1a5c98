/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_EVENT_ZXIDS_H
#define CLI_EVENT_ZXIDS_H

/*
 * Finds the zxid of the change that triggered a watch event. The server sends that zxid in the
 * event's header, but libzookeeper discards it. This module therefore parses the received bytes
 * before libzookeeper does, and queues the zxids until the main thread prints the events:
 *
 *      transport --event_zxids_receive--> queue --event_zxids_take--> main thread
 *          +---------> libzookeeper --> on_watch, later
 */
#include <stdint.h>

#include "common/thread_queue.h"
#include "client/reply_headers.h"

struct event_zxids {
    struct reply_headers answers; /* the parser, used only on libzookeeper's thread */
    struct thread_queue noted;    /* passes each struct noted_event to the main thread */
    /* The head of a list of the events that the main thread has popped from the queue but not yet
     * consumed. Only the main thread uses this list. */
    struct queue_item *oldest;
};

/* Initializes z. Returns 0 or -errno. */
int event_zxids_init(struct event_zxids *z);
/* Frees the resources of z. Call this only after libzookeeper's thread has exited. */
void event_zxids_fini(struct event_zxids *z);

/* Parses bytes received from the server, and queues the zxid of each watch event in them. Call this
 * from the transport_plan.on_received callback, with that callback's data and len. */
void event_zxids_receive(struct event_zxids *z, const void *data, size_t len);
/* Finds the oldest queued watch event with this type and path, and returns its zxid. path is
 * relative to chroot. The event and all older events are removed from the queue. Returns
 * EVENT_ZXID_UNKNOWN if the server has sent no zxid for such an event. */
int64_t event_zxids_take(struct event_zxids *z, int type, const char *chroot, const char *path);

#endif
