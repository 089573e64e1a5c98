/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_STEP_ZK_REQUEST_H
#define FUSEFS_CORE_STEP_ZK_REQUEST_H

/*
 * Issues ZooKeeper requests from inside a step. Each function queues one, and corresponds to the function of the same name in
 * client/zkc/zkc.h. done, which may be NULL, gets the reply in a later step. Requests are sent and completed in order.
 *
 * During a series of writes, background reads (ZKC_PATIENT | ZKC_MANY) wait up to 50 ms and leave with the next request. So the
 * watches that each write uses up are renewed without round trips or packets of their own.
 *
 * Paths and the array of a multi's steps are copied. Data, ACLs and names are borrowed until the reply.
 *
 * The requester of a write is the FUSE request that waits for it, and must outlive it. It may cancel the write while that is
 * unsent (request.h); the result is then ZKC_WITHDRAWN. NULL: the write cannot be cancelled.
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
/* Creates a persistent znode with the ACL of new znodes. */
void zk_request_create(struct core *core, const char *path, const void *data, int len,
                       struct request *requester, zkc_done_fn done, void *arg);
/* Creates one of any mode, with the metadata if that is given and valid. ttl_ms is -1 unless the mode has a time to live. */
void zk_request_create_mode(struct core *core, const char *path, const void *data, int len,
                            const struct metadata *metadata, int mode, int64_t ttl_ms,
                            struct request *requester, zkc_done_fn done, void *arg);
/* Creates a persistent znode with this ACL. */
void zk_request_create_with_acl(struct core *core, const char *path, const void *data, int len,
                                const struct ACL_vector *acl, struct request *requester,
                                zkc_done_fn done, void *arg);
void zk_request_delete(struct core *core, const char *path, int version, struct request *requester,
                       zkc_done_fn done, void *arg);
void zk_request_multi(struct core *core, const struct zkc_step *steps, int count,
                      struct request *requester, zkc_done_fn done, void *arg);

void zk_request_unwatch(struct core *core, const char *path, bool data, bool children,
                        zkc_done_fn done, void *arg);
void zk_request_watch_tree(struct core *core, const char *path, zkc_done_fn done, void *arg);
void zk_request_unwatch_tree(struct core *core, const char *path, zkc_done_fn done, void *arg);
void zk_request_thin_watches(struct core *core, const char *path, const char *const *names,
                             size_t count, zkc_done_fn done, void *arg);

/* Cancels the write with this id, if it still waits for a connection. */
void zk_request_cancel(struct core *core, uint64_t id);

/* Calls fn once delay_ms have passed; earlier, with is_due false, if the session is closed. */
void zk_request_timer(struct core *core, int delay_ms, zkc_after_fn fn, void *arg);
/* The same for a timer that defers a read, which counts as a pending request meanwhile. */
void zk_request_defer_read(struct core *core, int delay_ms, zkc_after_fn fn, void *arg);

/* Whether the server has refused a read without a deadline, as with THROTTLEDOP. Such a read has set no watch. */
bool zk_request_is_refused(const struct core *core, const struct zk_request *a, int rc);
/* Sends it again after a pause that doubles each time. It stays pending, and keeps its place in the window. is_awaited: locks
 * wait for its answer. */
void zk_request_retry(struct core *core, struct zk_request *a, int rc, bool is_awaited);

/* Calls the request's callback, and frees the request. For mount_step. */
void zk_request_on_reply(struct core *core, struct zk_request *take,
                         const struct zkc_result *result);

#endif
