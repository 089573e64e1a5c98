/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_EVENT_ZXIDS_H
#define CLI_EVENT_ZXIDS_H

/*
 * The zxids of the changes that watches tell of. They stand in the headers of the events, which libzookeeper throws away, so
 * that what it receives is looked at on its way:
 *
 *      transport --event_zxids_receive--> noted --event_zxids_take--> whoever prints the event
 *          +---------> libzookeeper --> on_watch, later
 */
#include <stdint.h>

#include "common/thread_queue.h"
#include "client/reply_headers.h"

struct event_zxids {
    struct reply_headers answers; /* libzookeeper's thread */
    struct thread_queue noted;  /* struct noted_event */
    struct queue_item *oldest;  /* main thread: taken from there; a chain */
};

/* 0 or -errno. */
int event_zxids_init(struct event_zxids *z);
/* libzookeeper's thread is gone. */
void event_zxids_fini(struct event_zxids *z);

/* Takes what transport_plan.on_received hears. */
void event_zxids_receive(struct event_zxids *z, const void *data, size_t len);
/* Returns the zxid of the next such event, whose path is chroot and path, and forgets those before it. EVENT_ZXID_UNKNOWN: the
 * server has not told it. */
int64_t event_zxids_take(struct event_zxids *z, int type, const char *chroot, const char *path);

#endif
