/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/worker_pool.h"

#include "common/assert.h"

static void handle(void *arg, struct queue_item *chain)
{
    struct worker_pool *p = arg;
    while (chain) {
        struct queue_item *job = chain;
        chain = chain->next;
        if (p->work(p->arg, job)) {
            thread_queue_push(&p->done, job);
        }
    }
}

static void on_readable(void *arg, uint32_t events)
{
    struct worker_pool *p = arg;
    (void)events;
    for (struct queue_item *chain = thread_queue_pop_all(&p->done); chain;) {
        struct queue_item *job = chain;
        chain = chain->next;
        p->on_done(p->arg, job);
    }
}

int worker_pool_start(struct worker_pool *p, struct loop *loop, const char *name)
{
    zk_assert(p->count <= WORKER_POOL_THREADS_MAX);
    p->loop = loop;
    int err = thread_queue_init(&p->done);
    if (err < 0) {
        return err;
    }
    p->done_io = (struct loop_io){ thread_queue_fd(&p->done), EPOLLIN, on_readable, p };
    err = loop_io_add(loop, &p->done_io);
    if (err < 0) {
        thread_queue_fini(&p->done);
        return err;
    }
    for (int i = 0; i < p->count; i++) {
        err = worker_start(&p->workers[i], name, handle, p);
        if (err < 0) {
            p->count = i;
            worker_pool_stop(p);
            return err;
        }
    }
    return 0;
}

struct queue_item *worker_pool_stop(struct worker_pool *p)
{
    for (int i = 0; i < p->count; i++) {
        worker_stop(&p->workers[i]);
    }
    struct queue_item *left = thread_queue_pop_all(&p->done);
    loop_io_remove(p->loop, &p->done_io);
    thread_queue_fini(&p->done);
    return left;
}
