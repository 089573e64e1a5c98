/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_INFLIGHT_H
#define FUSEFS_RUNTIME_INFLIGHT_H

/*
 * Saves the FUSE requests that have been read and not answered, so that a successor answers each exactly once. The kernel does
 * not send them again, and their callers cannot be killed.
 *
 *      the daemon ended                 the journal has                  the successor
 *      before the request's step        its bytes, in a slot             runs it
 *      while the core kept it           RECORD_REQUEST                   runs it; as op.is_begun if RECORD_BEGUN came last
 *      after the step of its reply      RECORD_REPLY or RECORD_ENTRIES   sends that reply, which the kernel takes only once
 *
 * A reply that has changed nothing is not saved. The successor asks the kernel whether it still waits, and runs the request again.
 * The caller holds the mount's lock.
 */
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include <fuse_lowlevel.h>

#include "common/htable.h"
#include "common/list.h"
#include "fusefs/runtime/journal.h"

struct fuse_in_header;
struct mount_actions;
struct op;

struct inflight_request {
    struct list link;    /* in inflight.all */
    struct hlink by_key; /* by req; while the journal is loaded, by its unique id */
    fuse_req_t req;      /* NULL: the core does not have it */
    bool is_begun;
    bool has_succeeded; /* its reply is saved, but not sent yet */
    uint64_t bytes[]; /* from its struct fuse_in_header on */
};

/* A request on its way to its step: op.source. */
struct inflight_source {
    const struct fuse_in_header *header;
    int slot;                       /* -1: it is inherited */
    struct inflight_request *saved; /* the inherited request, until its step takes it */
};

struct inflight {
    struct list all; /* struct inflight_request */
    struct htable by_req;
    size_t begun;       /* of those that the core has */
    atomic_uint unsent; /* replies of past steps; any thread. The log is not compacted under them */
    uint64_t forgotten[JOURNAL_SLOTS]; /* the last FORGET of each slot that has had its step */
};

void inflight_init(struct inflight *f);
void inflight_fini(struct inflight *f);

/* Saves all requests, at the start of a whole transaction. */
void inflight_save_all(struct inflight *f, struct record_log *log);
/* Saves what a step has done with requests. op is its operation, or NULL. */
void inflight_save_step(struct inflight *f, struct journal *j, const struct op *op,
                        const struct mount_actions *actions);
/* Saves a request for the successor, without a step. */
void inflight_defer(struct inflight *f, struct record_log *log,
                    const struct fuse_in_header *header);
/* Saves that a request of the core has had no effect after all, and gets no reply from this daemon. */
void inflight_take_back(struct inflight *f, struct record_log *log, fuse_req_t req);

/* Sends the replies that a predecessor has left, and keeps its other requests in the kernel's order. fd is /dev/fuse. */
void inflight_load(struct inflight *f, struct journal *j, int fd);
void inflight_remove(struct inflight *f, struct inflight_request *take);

static inline const struct fuse_in_header *inflight_header(const struct inflight_request *q)
{
    return (const struct fuse_in_header *)q->bytes;
}

#endif
