/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/shell/serve.h"

#include <errno.h>
#include <fuse3/fuse_lowlevel.h>
#include <pthread.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "fusefs/shell/shell.h"
#include "fusefs/shell/session_io.h"

enum { WORKER_COUNT = CLOSES_WORKERS_MAX };

struct server {
    struct fusefs *fs;
    int left_fd; /* eventfd: a worker has ended by itself */
    int error;   /* by the worker that met it; 0 or -errno */
};

struct worker {
    struct server *server;
    int number;
    pthread_t thread;
    struct fuse_buf buf;
};

static void worker_end(void *arg)
{
    struct worker *w = arg;
    closes_leave(&w->server->fs->closes);
    free(w->buf.mem);
}

/* The end comes to a worker while it waits for a request, never while it has one. */
static int receive(struct fusefs *fs, struct fuse_buf *buf)
{
    pthread_setcancelstate(PTHREAD_CANCEL_ENABLE, NULL);
    int got = session_io_receive(fs, buf);
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, NULL);
    return got;
}

static void *worker_main(void *arg)
{
    struct worker *w = arg;
    struct server *s = w->server;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, NULL);
    closes_enter(&s->fs->closes, w->number, &w->buf);
    pthread_cleanup_push(worker_end, w);
    while (!fuse_session_exited(s->fs->se)) {
        closes_next();
        int got = receive(s->fs, &w->buf);
        if (got > 0) {
            fuse_session_process_buf(s->fs->se, &w->buf);
        } else if (got != -EINTR) {
            if (got < 0) {
                s->error = got;
            }
            break;
        }
    }
    pthread_cleanup_pop(true);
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
        *w = (struct worker){ .server = s, .number = count };
        if (pthread_create(&w->thread, NULL, worker_main, w) != 0) {
            break;
        }
        count++;
    }
    if (count > 0) {
        wait_for_end(s, stop_fd);
    }
    wind_down(arg);
    for (int i = 0; i < count; i++) {
        pthread_cancel(workers[i].thread);
    }
    for (int i = 0; i < count; i++) {
        pthread_join(workers[i].thread, NULL);
    }
    return count > 0 ? s->error : -EAGAIN;
}

int serve_requests(struct fusefs *fs, int stop_fd, void (*wind_down)(void *arg), void *arg)
{
    struct server s = { .fs = fs, .left_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK) };
    if (s.left_fd < 0) {
        int err = -errno;
        wind_down(arg);
        return err;
    }
    int err = serve_with_workers(&s, stop_fd, wind_down, arg);
    close(s.left_fd);
    return err;
}
