/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaces libzookeeper's threading module (mt_adaptor.c) in zkfs. The original module starts two
 * threads per handle and locks each list. In zkfs only one thread uses the handle at a time
 * (client/zkc/zkc_io.h), so the thread and lock hooks do nothing here. Synchronous calls fail with
 * ZSYSTEMERROR.
 */
#include "client/libzookeeper/private_calls.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <zookeeper/zookeeper.h>

/* Defines a hook that ignores its argument and succeeds. */
#define NOTHING_TO_DO(name)                                                                        \
    int name(void *object);                                                                        \
    int name(void *object)                                                                         \
    {                                                                                              \
        (void)object;                                                                              \
        return 0;                                                                                  \
    }

NOTHING_TO_DO(adaptor_init)
NOTHING_TO_DO(adaptor_finish)
NOTHING_TO_DO(adaptor_destroy)
NOTHING_TO_DO(enter_critical)
NOTHING_TO_DO(leave_critical)
NOTHING_TO_DO(lock_buffer_list)
NOTHING_TO_DO(unlock_buffer_list)
NOTHING_TO_DO(lock_completion_list)
NOTHING_TO_DO(unlock_completion_list)
NOTHING_TO_DO(lock_reconfig)
NOTHING_TO_DO(unlock_reconfig)
NOTHING_TO_DO(lock_watchers)
NOTHING_TO_DO(unlock_watchers)
NOTHING_TO_DO(zoo_lock_auth)
NOTHING_TO_DO(zoo_unlock_auth)
NOTHING_TO_DO(wait_sync_completion)
NOTHING_TO_DO(notify_sync_completion)
NOTHING_TO_DO(free_sync_completion)

/* Returning NULL makes every synchronous call fail. */
void *alloc_sync_completion(void);
void *alloc_sync_completion(void)
{
    return NULL;
}

/* Returns nonzero if zookeeper_process should run the completion callbacks itself. */
int process_async(int outstanding_sync);
int process_async(int outstanding_sync)
{
    return outstanding_sync == 0;
}

int adaptor_send_queue(zhandle_t *zh, int timeout_ms);
int adaptor_send_queue(zhandle_t *zh, int timeout_ms)
{
    return libzookeeper_flush(zh, timeout_ms);
}

/* Returns the handle's reference count, which is always 1, because zkfs closes a handle only while
 * no other call uses it. */
int32_t inc_ref_counter(zhandle_t *zh, int by);
int32_t inc_ref_counter(zhandle_t *zh, int by)
{
    (void)zh;
    (void)by;
    return 1;
}

/* Returns the xid for the next request. The result is never negative, because negative xids are
 * reserved. */
int32_t get_xid(void);
int32_t get_xid(void)
{
    static atomic_uint last;
    return (int32_t)(++last & INT32_MAX);
}
