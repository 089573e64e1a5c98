/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_UNBORN_H
#define FUSEFS_CORE_CONTROL_UNBORN_H

/*
 * The first moment of a sequential znode or of a service (control_make.h). Its open tells nobody that he has won, so it need
 * not wait for the ensemble: the znode is made with the bytes of the first write, in one request, and nobody sees it without
 * them. It is made empty when its maker looks: reads or closes the descriptor, or asks for such a name in the directory
 * (birth_gate.h); and when he has written nothing for a few milliseconds.
 *
 * What the ensemble has against it is the errno of that write, read or close, and of all that follow.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/list.h"
#include "fusefs/core/read/awaited.h"

struct core;
struct handle;
struct value;

struct unborn {
    struct list link; /* in core->births.unborn, until it is born and the kernel has been told */
    uint64_t id;      /* later ones have greater ones */
    unsigned refs;    /* one while it is in that list, one while it is waited for its first bytes */
    struct core *core;
    struct handle *handle; /* referenced while it is in that list */
    pid_t opener;          /* thread */
    int64_t opened_ms;     /* monotonic */
    struct value *first;   /* counted; the bytes that it is made with; NULL: none */
    bool is_sent;          /* or will never be */
    bool is_closed;        /* its last descriptor is */
    bool is_shown;         /* there is a znode, or will never be one */
    int rc;                /* of the create */
    struct list waiters;   /* of unborn_make, see awaited.h */
    struct list lookers;   /* of unborn_show */
};

/* Has the znode of h, which that thread has just opened (control_made_new), be made a moment later. */
void unborn_add(struct handle *h, pid_t opener);

/* Returns that of the handle's file; NULL if it has been born, or will never be. */
struct unborn *unborn_find(const struct handle *h);

/* Ends that of a handle which nobody will ever have, unless it has been sent. */
void unborn_cancel(const struct handle *h);

/* Makes the znode, or waits for whoever does. done gets ZOK or why there is none, once the kernel has been told; it may be NULL. */
void unborn_make(struct unborn *u, done_fn done, void *arg);

/* Does the same for who looks for the znode in its directory, and has not been shown it yet. He keeps the kernel from
 * being told of it, so he does not wait for that. */
void unborn_show(struct unborn *u, done_fn done, void *arg);

#endif
