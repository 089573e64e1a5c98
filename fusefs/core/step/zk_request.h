/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_STEP_ZK_REQUEST_H
#define FUSEFS_CORE_STEP_ZK_REQUEST_H

/*
 * Issues ZooKeeper requests from inside a call of mount_step. Each function queues one request, and
 * corresponds to the matching function in client/zkc/zkc.h. The callback `done`, which may be NULL,
 * receives the reply in a later call of mount_step. Requests are sent and completed in order,
 * except for timers and for refused reads that are sent again (zk_request_retry).
 *
 * During a rapid series of writes, background reads (ZKC_PATIENT | ZKC_MANY) are held back for up
 * to 50 ms and are sent with the next request. Each write triggers a watch that must be renewed,
 * and in this way the renewal costs no extra round trips or packets.
 *
 * Paths and the array of a multi's operations are copied. Data, ACLs and names are borrowed until
 * the reply arrives.
 *
 * The `requester` of a write is the FUSE request that waits for the write. The requester must
 * outlive the write. The requester may cancel a write that is still unsent (request.h), and the
 * result is then ZKC_WITHDRAWN. If requester is NULL, the write cannot be cancelled.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/base/ensemble.h"

struct ACL_vector;
struct core;
struct metadata;
struct request;
struct zk_request;

void zk_request_get(struct core *core, const char *path, unsigned flags, zkc_done_fn done,
                    void *arg);
void zk_request_exists(struct core *core, const char *path, unsigned flags, zkc_done_fn done,
                       void *arg);
void zk_request_children(struct core *core, const char *path, unsigned flags, zkc_done_fn done,
                         void *arg);
void zk_request_get_acl(struct core *core, const char *path, unsigned flags, zkc_done_fn done,
                        void *arg);

void zk_request_set(struct core *core, const char *path, const void *data, int len, int version,
                    struct request *requester, zkc_done_fn done, void *arg);
void zk_request_set_acl(struct core *core, const char *path, const struct ACL_vector *acl,
                        int version, struct request *requester, zkc_done_fn done, void *arg);
/* Creates a persistent znode with the ACL that new_acl.h gives it. If that ACL is hidden, the
 * result of any create is ZNOAUTH. */
void zk_request_create(struct core *core, const char *path, const void *data, int len,
                       struct request *requester, zkc_done_fn done, void *arg);
/* Creates a znode with any ZooKeeper create mode. If metadata is given and valid, it is added to
 * the znode's ACL. ttl_ms must be -1 unless the mode has a time to live. */
void zk_request_create_mode(struct core *core, const char *path, const void *data, int len,
                            const struct metadata *metadata, int mode, int64_t ttl_ms,
                            struct request *requester, zkc_done_fn done, void *arg);
/* Creates a persistent znode with this ACL, or like zk_request_create if acl is NULL. */
void zk_request_create_with_acl(struct core *core, const char *path, const void *data, int len,
                                const struct ACL_vector *acl, struct request *requester,
                                zkc_done_fn done, void *arg);
void zk_request_delete(struct core *core, const char *path, int version, struct request *requester,
                       zkc_done_fn done, void *arg);
/* The creates without an ACL must be in one directory, unless the multi deletes them again. */
void zk_request_multi(struct core *core, const struct zkc_step *steps, int count,
                      struct request *requester, zkc_done_fn done, void *arg);

void zk_request_unwatch(struct core *core, const char *path, bool data, bool children,
                        zkc_done_fn done, void *arg);
void zk_request_watch_tree(struct core *core, const char *path, zkc_done_fn done, void *arg);
void zk_request_unwatch_tree(struct core *core, const char *path, zkc_done_fn done, void *arg);
void zk_request_thin_watches(struct core *core, const char *path, const char *const *names,
                             size_t count, zkc_done_fn done, void *arg);

/* Cancels the write with this id, if the write is still waiting for a connection. */
void zk_request_cancel(struct core *core, uint64_t id);

/* Calls fn after delay_ms. If the session is closed first, fn is called early with is_due set to
 * false. */
void zk_request_timer(struct core *core, int delay_ms, zkc_after_fn fn, void *arg);
/* Starts a timer for a read that is being postponed. It works like zk_request_timer, but counts as
 * a pending request until it fires. */
void zk_request_defer_read(struct core *core, int delay_ms, zkc_after_fn fn, void *arg);

/* Returns true if the request `a` should be retried because the server has refused it, for example
 * with THROTTLEDOP. This applies only to reads without a deadline (ZKC_PATIENT). A refused read has
 * set no watch. */
bool zk_request_is_refused(const struct core *core, const struct zk_request *a, int rc);
/* Resends a refused read after a delay that doubles with each attempt. During the delay, the read
 * still counts as pending, and still counts against the limit on background requests. If is_awaited
 * is true, no lock is granted until the read has completed. */
void zk_request_retry(struct core *core, struct zk_request *a, int rc, bool is_awaited);

/* Calls the request's callback, and frees the request. mount_step calls this function. */
void zk_request_on_reply(struct core *core, struct zk_request *take,
                         const struct zkc_result *result);

#endif
