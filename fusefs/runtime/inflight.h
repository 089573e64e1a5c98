/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_INFLIGHT_H
#define FUSEFS_RUNTIME_INFLIGHT_H

/*
 * Records in the journal the FUSE requests that the daemon has read but not yet replied to, so that
 * a successor daemon can reply to each exactly once. The kernel does not resend these requests, and
 * their callers cannot be killed while they wait. What the successor does depends on when the
 * daemon exited:
 *
 *   the daemon exited           the journal has        the successor
 *   before the request's step   its bytes, in a slot   runs the request
 *   while the core kept it      RECORD_REQUEST         runs the request, with op.is_begun set
 *                                                      if RECORD_BEGUN came last
 *   after the step that         RECORD_REPLY or        sends the saved reply, which the kernel
 *   produced the reply          RECORD_ENTRIES         accepts only once
 *
 * The reply to a request that changed nothing is not saved. The successor checks whether the kernel
 * is still waiting for that reply, and if so runs the request again.
 *
 * Callers of these functions must hold the mount's lock.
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
    struct list link; /* in inflight.all */
    /* Keyed by req, or by the request's unique id while the journal is loaded. */
    struct hlink by_key;
    fuse_req_t req; /* NULL if the request has not been passed to the core */
    bool is_begun;
    bool has_succeeded; /* a successful reply is saved, but has not been sent yet */
    uint64_t bytes[];   /* the raw request, starting with its struct fuse_in_header */
};

/* Describes where a FUSE request came from, while it is being passed to the core. op.source points
 * to this structure. */
struct inflight_source {
    const struct fuse_in_header *header;
    /* The journal slot that holds the request, or -1 if the request was inherited from the previous
     * daemon. */
    int slot;
    /* The entry of an inherited request, until the request's step takes it over. Otherwise NULL. */
    struct inflight_request *saved;
};

struct inflight {
    struct list all; /* struct inflight_request */
    struct htable by_req;
    size_t begun; /* the number of requests in the core that have is_begun set */
    /* The number of replies that earlier steps have produced but not yet sent. The journal is not
     * compacted while there are any. Any thread may access this field. */
    atomic_uint unsent;
    /* For each journal slot, the unique id of the last FORGET request that the core has
     * processed. */
    uint64_t forgotten[JOURNAL_SLOTS];
};

void inflight_init(struct inflight *f);
void inflight_fini(struct inflight *f);

/* Saves all in-flight requests to the log. Call it when the journal starts a complete copy of the
 * state. */
void inflight_save_all(struct inflight *f, struct record_log *log);
/* Saves which FUSE requests a step of the core has kept, begun or replied to. op is the operation
 * that the step handled, or NULL. */
void inflight_save_step(struct inflight *f, struct journal *j, const struct op *op,
                        const struct mount_actions *actions);
/* Saves a FUSE request for the successor daemon, without passing it to the core. */
void inflight_defer(struct inflight *f, struct record_log *log,
                    const struct fuse_in_header *header);
/* Records that a request which the core had kept has had no effect after all. This daemon will not
 * reply to it, so the successor runs it again. */
void inflight_take_back(struct inflight *f, struct record_log *log, fuse_req_t req);

/* Loads the previous daemon's requests from the journal. It sends the replies that were saved, and
 * keeps the unanswered requests in the order in which the kernel issued them. fd is /dev/fuse. */
void inflight_load(struct inflight *f, struct journal *j, int fd);
void inflight_remove(struct inflight *f, struct inflight_request *take);

static inline const struct fuse_in_header *inflight_header(const struct inflight_request *q)
{
    return (const struct fuse_in_header *)q->bytes;
}

#endif
