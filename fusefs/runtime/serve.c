/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/serve.h"

#include <errno.h>
#include <fuse3/fuse_lowlevel.h>
#include <linux/fuse.h>
#include <pthread.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "fusefs/runtime/session_io.h"
#include "fusefs/runtime/runtime.h"
#include "fusefs/runtime/worker_pool.h"

enum { WORKER_COUNT = JOURNAL_SLOTS };

/* The release barrier. close(2) does not wait for RELEASE, which stores data and ends locks and ephemeral znodes, so the
 * process's next request must not overtake it. One worker at a time reads the device, and a worker that has read a RELEASE lets
 * the next one read only after the core's step. */
static __thread bool is_receiver;

void serve_allow_next(struct fusefs *fs)
{
    if (is_receiver) {
        is_receiver = false;
        sem_post(&fs->receiving);
    }
}

struct server {
    struct fusefs *fs;
    int left_fd; /* eventfd: a worker has ended by itself */
    int error;   /* by the worker that met it; 0 or -errno */
};

struct worker {
    struct server *server;
    pthread_t thread;
    uint32_t caller; /* the thread whose request it had last */
    int slot;        /* of the journal, which is its buffer */
    struct fuse_buf buf;
    size_t interrupts; /* an upper bound of those that libfuse still keeps from this worker */
};

static void worker_end(void *arg)
{
    struct worker *w = arg;
    serve_allow_next(w->server->fs);
}

/* Waits for the worker's next request, parked while it is not needed. The end comes to it here, never while it has one. */
static int receive(struct worker *w)
{
    struct fusefs *fs = w->server->fs;
    pthread_setcancelstate(PTHREAD_CANCEL_ENABLE, NULL);
    if (worker_pool_deactivate(&fs->pool)) {
        worker_pool_park(&fs->pool);
    }
    worker_pool_note_waiting(&fs->pool, true);
    while (sem_wait(&fs->receiving) != 0) {
    }
    is_receiver = true;
    int got = session_io_receive(fs, &w->buf);
    worker_pool_note_waiting(&fs->pool, false);
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, NULL);
    const struct fuse_in_header *request = w->buf.mem;
    if (got <= 0 || request->opcode != FUSE_RELEASE) {
        serve_allow_next(fs);
    }
    return got;
}

/* Unparks another worker if the requests of several callers queue up. One caller alone would gain nothing by that. */
static void call_if_busy(struct worker *w)
{
    struct fusefs *fs = w->server->fs;
    const struct fuse_in_header *request = w->buf.mem;
    bool is_background = request->opcode == FUSE_RELEASE || request->opcode == FUSE_RELEASEDIR ||
                         request->opcode == FUSE_FORGET || request->opcode == FUSE_BATCH_FORGET;
    if (is_background || (request->pid != 0 && request->pid == w->caller)) {
        return;
    }
    w->caller = request->pid;
    if (poll(&(struct pollfd){ .fd = fuse_session_fd(fs->se), .events = POLLIN }, 1, 0) > 0) {
        worker_pool_unpark(&fs->pool);
    }
}

/* libfuse keeps a FUSE_INTERRUPT whose request is already answered, and frees one of them with each other request. */
static void count_interrupts(struct worker *w)
{
    const struct fuse_in_header *request = w->buf.mem;
    if (request->opcode == FUSE_INTERRUPT) {
        w->interrupts++;
    } else if (w->interrupts > 0) {
        w->interrupts--;
    }
}

/* fuse_session_destroy does not free them, so this passes requests that have no handler. The kernel knows no request with this
 * id, and drops the reply. */
static void free_interrupts(struct worker *w)
{
    struct {
        struct fuse_in_header header;
        struct fuse_bmap_in body;
    } request = { .header = { .len = sizeof(request),
                              .opcode = FUSE_BMAP,
                              .unique = UINT64_MAX - 1,
                              .uid = geteuid() } };
    for (; w->interrupts > 0; w->interrupts--) {
        fuse_session_process_buf(w->server->fs->se,
                                 &(struct fuse_buf){ .mem = &request, .size = sizeof(request) });
    }
}

static void *worker_main(void *arg)
{
    struct worker *w = arg;
    struct server *s = w->server;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, NULL);
    worker_pool_join(&s->fs->pool);
    pthread_cleanup_push(worker_end, w);
    while (!fuse_session_exited(s->fs->se)) {
        int got = receive(w);
        if (got > 0) {
            call_if_busy(w);
            count_interrupts(w);
            takeover_dispatch(s->fs, &w->buf, w->slot);
            serve_allow_next(s->fs); /* libfuse may have answered without a step */
        } else if (got != -EINTR) {
            if (got < 0) {
                s->error = got;
            }
            break;
        }
    }
    pthread_cleanup_pop(true);
    worker_pool_begin_blocking(&s->fs->pool);
    uint64_t one = 1;
    ssize_t written = write(s->left_fd, &one, sizeof(one));
    (void)written; /* it can only be full, and then it is readable already */
    return NULL;
}

static void wait_for_end(const struct server *s, int stop_fd)
{
    struct pollfd fds[] = { { .fd = stop_fd, .events = POLLIN },
                            { .fd = s->left_fd, .events = POLLIN } };
    while (poll(fds, 2, -1) < 0 && errno == EINTR) {
    }
}

static int serve_with_workers(struct server *s, int stop_fd, void (*wind_down)(void *arg),
                              void *arg)
{
    struct worker workers[WORKER_COUNT];
    int count = 0;
    while (count < WORKER_COUNT) {
        struct worker *w = &workers[count];
        *w = (struct worker){ .server = s,
                              .slot = count,
                              .buf.mem = journal_slot(&s->fs->takeover.journal, count) };
        if (pthread_create(&w->thread, NULL, worker_main, w) != 0) {
            break;
        }
        count++;
    }
    if (count > 0) {
        wait_for_end(s, stop_fd);
    } else {
        takeover_note_failure(s->fs, -EAGAIN);
    }
    wind_down(arg);
    for (int i = 0; i < count; i++) {
        pthread_cancel(workers[i].thread);
    }
    for (int i = 0; i < count; i++) {
        pthread_join(workers[i].thread, NULL);
        free_interrupts(&workers[i]);
    }
    return count > 0 ? s->error : -EAGAIN;
}

int serve_requests(struct fusefs *fs, int stop_fd, void (*wind_down)(void *arg), void *arg)
{
    struct server s = { .fs = fs, .left_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK) };
    if (s.left_fd < 0) {
        int err = -errno;
        takeover_note_failure(fs, err);
        wind_down(arg);
        return err;
    }
    int err = serve_with_workers(&s, stop_fd, wind_down, arg);
    close(s.left_fd);
    return err;
}
