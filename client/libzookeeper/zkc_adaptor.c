/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What libzookeeper asks of those who run it. Debian's libzookeeper_mt answers with two threads for each handle and a
 * lock for each list; the Makefile leaves that part of it out, and links this one. Here one thread works the handle, or
 * somebody who has zkc's lock while that thread waits (zkc_io.h), so there is nothing to lock and nobody to wait for.
 * Synchronous calls fail with ZSYSTEMERROR.
 */
#include "client/libzookeeper/zkc_adaptor.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <zookeeper/zookeeper.h>

/* Called with what is to be locked, or begun, or ended; returns success. */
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

/* A synchronous call cannot begin without one. */
void *alloc_sync_completion(void);
void *alloc_sync_completion(void)
{
    return NULL;
}

/* Whether zookeeper_process makes the callbacks itself. */
int process_async(int outstanding_sync);
int process_async(int outstanding_sync)
{
    return outstanding_sync == 0;
}

int adaptor_send_queue(zhandle_t *zh, int timeout_ms);
int adaptor_send_queue(zhandle_t *zh, int timeout_ms)
{
    return flush_send_queue(zh, timeout_ms);
}

/* How many calls use the handle, which the last one of them would free if it had been closed meanwhile. It is closed
 * when nobody does: the one that the library counts then is zookeeper_close itself. */
int32_t inc_ref_counter(zhandle_t *zh, int by);
int32_t inc_ref_counter(zhandle_t *zh, int by)
{
    (void)zh;
    (void)by;
    return 1;
}

/* The number of the next request. Those below zero have a meaning of their own. */
int32_t get_xid(void);
int32_t get_xid(void)
{
    static atomic_uint last;
    return (int32_t)(++last & INT32_MAX);
}
