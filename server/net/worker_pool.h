/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_WORKER_POOL_H
#define SERVER_NET_WORKER_POOL_H

/*
 * Runs jobs that may block on worker threads, and hands them back to the event loop.
 *
 *      loop: worker_push --> [a worker's queue] --> thread: work --> [done] --> loop: on_done
 *
 * The caller chooses the worker for each job. Call these functions only on the event loop's thread.
 */
#include "common/worker.h"
#include "server/net/loop.h"

enum { WORKER_POOL_THREADS_MAX = 8 };

struct worker_pool {
    /* The caller sets these members before worker_pool_start. */
    int count;
    /* Runs on a worker thread. Returns false if it has freed the job instead of handing it back. */
    bool (*work)(void *arg, struct queue_item *job);
    void (*on_done)(void *arg, struct queue_item *job);
    void *arg;

    struct loop *loop;
    struct worker workers[WORKER_POOL_THREADS_MAX];
    struct thread_queue done; /* a job that needs no thread may be pushed here directly */
    struct loop_io done_io;
};

/* Starts the threads, which ps shows under `name`. Returns 0 or -errno. */
int worker_pool_start(struct worker_pool *p, struct loop *loop, const char *name);
/* Waits until every job has been worked on. Returns the chain of jobs that on_done has not
 * received, which now belong to the caller. */
struct queue_item *worker_pool_stop(struct worker_pool *p);

#endif
