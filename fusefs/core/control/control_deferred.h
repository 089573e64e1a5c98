/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_DEFERRED_H
#define FUSEFS_CORE_CONTROL_CONTROL_DEFERRED_H

/*
 * The deferred create of a sequential or service znode (control_make.h). Its open elects nothing, so the znode is created by the
 * first write, with those bytes. It is created empty if its name is read first, or at the last close; an ephemeral one also
 * after half a second.
 *
 * If the create fails, that write, read or close returns the error, and so do all later ones.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/list.h"
#include "fusefs/core/read/wait_queue.h"

struct core;
struct handle;
struct request;
struct value;

struct control_deferred {
    struct list link; /* in core->creates.control, until the kernel has been notified */
    uint64_t id;      /* of the request that opened it */
    unsigned refs;    /* one while it is in that list, one while it is waited for its first bytes */
    struct core *core;
    struct handle *handle; /* referenced while it is in that list */
    pid_t opener;          /* thread */
    bool has_timer;        /* it is created even if the opener does nothing */
    struct value *first;   /* counted; the bytes that it is made with; NULL: none */
    bool is_sent;          /* or will never be */
    bool is_closed;        /* its last descriptor is */
    bool is_shown;         /* there is a znode, or will never be one */
    bool has_predecessor;  /* it waits for another session's znode to expire */
    int rc;                /* of the create */
    struct list waiters;   /* of control_deferred_start, see wait_queue.h */
    struct list lookers;   /* of control_deferred_wait */
};

/* Defers the create for h, which this request is opening (control_made_new). */
void control_deferred_add(struct handle *h, const struct request *open);

/* Cancels all that have not been sent. */
void control_deferred_stop(struct core *core);

/* Returns the pending create of the handle's file, or NULL. */
struct control_deferred *control_deferred_find(const struct handle *h);

/* Cancels the create of an abandoned handle, unless it has been sent. */
void control_deferred_cancel(const struct handle *h);

/* Sends the create, or joins the one in flight. done, which may be NULL, gets the result once the kernel has been notified. */
void control_deferred_start(struct control_deferred *u, done_fn done, void *arg);

/* Waits for the znode, without creating it. For an operation on its directory, which blocks the notification of the kernel
 * and so cannot wait for that. */
void control_deferred_wait(struct control_deferred *u, done_fn done, void *arg);

#endif
