/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_INFLIGHT_H
#define FUSEFS_RUNTIME_INFLIGHT_H

/*
 * Records in the journal the FUSE requests that the daemon has read but not yet replied to. The
 * next daemon, which takes over the mount, can then reply to each request exactly once. The kernel
 * does not resend these requests, and their callers cannot be killed while they wait.
 *
 * If the daemon exited before it handled a request, the request's bytes are still in a request
 * buffer (slot), and the next daemon runs it. If the request was waiting for something, the log has
 * a RECORD_REQUEST, and the next daemon runs it again. It sets op.is_begun if the request's last
 * record is RECORD_BEGUN. If the reply had been produced, the log has a RECORD_REPLY or
 * RECORD_ENTRIES. The next daemon sends that reply, which the kernel accepts only once.
 *
 * A reply need not be saved if its request changed nothing. The next daemon checks whether the
 * kernel is still waiting for such a reply, and if so runs the request again.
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
    /* The link in a hash table. The key is `req`, except that inflight_load uses the request's
     * unique id. */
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
    /* The index of the journal's request buffer that holds the request, or -1 if the request was
     * inherited from the previous daemon. */
    int slot;
    /* If the request was inherited from the previous daemon, this is its entry in inflight.all. It
     * is NULL for other requests, and after inflight_save_step has handled the entry. */
    struct inflight_request *saved;
};

struct inflight {
    struct list all; /* struct inflight_request */
    struct htable by_req;
    size_t begun; /* the number of unanswered requests that have is_begun set */
    /* The number of FUSE replies that have been produced but not yet sent to the kernel. No
     * compaction of the journal begins while this is above 0. Any thread may access this field. */
    atomic_uint unsent;
    /* For each request buffer in the journal, the unique id of the last FORGET request that was
     * processed from it. */
    uint64_t forgotten[JOURNAL_SLOTS];
};

void inflight_init(struct inflight *f);
void inflight_fini(struct inflight *f);

/* Saves all in-flight requests to the log. Call it when the journal starts a complete copy of the
 * state. */
void inflight_save_all(struct inflight *f, struct record_log *log);
/* Saves in the journal which FUSE requests one call of mount_step has left waiting, begun or
 * replied to. op is the operation that the call handled, or NULL. */
void inflight_save_step(struct inflight *f, struct journal *j, const struct op *op,
                        const struct mount_actions *actions);
/* Saves a FUSE request for the next daemon to run. This daemon does not handle the request. */
void inflight_defer(struct inflight *f, struct record_log *log,
                    const struct fuse_in_header *header);
/* Records that a waiting FUSE request has had no effect after all. This daemon will not reply to
 * the request, so the next daemon runs it again. */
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
