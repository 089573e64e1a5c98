/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/shell/closes.h"

#include <errno.h>
#include <fuse3/fuse_lowlevel.h>
#include <linux/fuse.h>
#include <signal.h>
#include <string.h>
#include <time.h>

#include "common/assert.h"
#include "common/log.h"

/* Nobody else in the daemon uses it, and it ends no process. */
enum { LOOK_SIGNAL = SIGURG };

/* A RELEASE takes microseconds; after a second or more something else is wrong, and the request had better go on. */
enum { LOOK_NS = 20000, LOOKS_A_SIGNAL = 500, LOOKS_MAX = 20000 };

static __thread struct closes_worker *self;

static bool has_release(const struct closes_worker *w)
{
    const struct fuse_in_header *request = w->buf->mem;
    return request && request->len > 0 && request->opcode == FUSE_RELEASE;
}

/* In the worker, which is anywhere. If it has a RELEASE, closes_next counts when that is done. */
static void look(int number)
{
    (void)number;
    int err = errno;
    if (self && !has_release(self)) {
        atomic_fetch_add(&self->turns, 1);
    }
    errno = err;
}

void closes_init(struct closes *c)
{
    memset(c, 0, sizeof(*c));
    pthread_mutex_init(&c->lock, NULL);
    /* Without SA_RESTART: a worker whose read(2) was interrupted comes by closes_next. */
    const struct sigaction action = { .sa_handler = look };
    sigaction(LOOK_SIGNAL, &action, NULL);
}

void closes_enter(struct closes *c, int number, const struct fuse_buf *buf)
{
    zk_assert(number < CLOSES_WORKERS_MAX);
    struct closes_worker *w = &c->workers[number];
    pthread_mutex_lock(&c->lock);
    w->thread = pthread_self();
    w->buf = buf;
    w->is_there = true;
    pthread_mutex_unlock(&c->lock);
    self = w;
}

void closes_leave(struct closes *c)
{
    if (!self) {
        return;
    }
    pthread_mutex_lock(&c->lock);
    self->is_there = false;
    pthread_mutex_unlock(&c->lock);
    atomic_fetch_add(&self->turns, 1); /* for who has just asked: his signal may come too late */
    self = NULL;
}

void closes_next(void)
{
    struct fuse_in_header *request = self->buf->mem;
    if (request) {
        request->len = 0;
    }
    atomic_fetch_add(&self->turns, 1);
}

/* False: the worker has left, or asks itself. */
static bool ask(struct closes *c, struct closes_worker *w)
{
    pthread_mutex_lock(&c->lock);
    bool is_asked = w->is_there && w != self && pthread_kill(w->thread, LOOK_SIGNAL) == 0;
    pthread_mutex_unlock(&c->lock);
    return is_asked;
}

void closes_wait(struct closes *c)
{
    unsigned turns[CLOSES_WORKERS_MAX];
    bool is_asked[CLOSES_WORKERS_MAX];
    if (!self) {
        return;
    }
    for (int i = 0; i < CLOSES_WORKERS_MAX; i++) {
        turns[i] = atomic_load(&c->workers[i].turns);
        is_asked[i] = ask(c, &c->workers[i]);
    }
    int looks = 0;
    for (int i = 0; i < CLOSES_WORKERS_MAX; i++) {
        struct closes_worker *w = &c->workers[i];
        while (is_asked[i] && atomic_load(&w->turns) == turns[i] && looks < LOOKS_MAX) {
            nanosleep(&(struct timespec){ .tv_nsec = LOOK_NS }, NULL);
            /* The thread sanitizer keeps a signal back that comes right before read(2) waits. */
            is_asked[i] = ++looks % LOOKS_A_SIGNAL != 0 || ask(c, w);
        }
    }
    if (looks == LOOKS_MAX) {
        log_warn("fuse", "a worker has been at a close for a long time; others go on");
    }
}
