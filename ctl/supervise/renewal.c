/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/supervise/renewal.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/xattr.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "ctl/core/lease.h"

enum {
    /* The interval until a reply has named the session timeout. It suits the mount's default. */
    FIRST_INTERVAL_MS = 500,
    RETRY_MS = 100,
    /* The oldest of so many requests is too old to prevent the command's SIGTERM. */
    THREADS_MAX = LEASE_RENEWALS / 2,
    STACK_BYTES = 256 * 1024,
    /* This signal interrupts a thread's request. signals.c catches it, and does not forward it. */
    INTERRUPT = SIGCHLD,
};

struct renewal {
    int lock;
    int link;
    pthread_mutex_t mutex; /* protects all fields below */
    pthread_cond_t wake;
    uint64_t fence;       /* the token of the first reply, or 0 */
    int64_t asked_ms;     /* when the newest request was made */
    int64_t confirmed_ms; /* when the newest request that has succeeded was made */
    int64_t interval_ms;
    int64_t due_ms; /* the time of the next request */
    bool is_over;   /* the lease has ended, or the renewal is stopping */
    int busy_count; /* the number of threads that wait for a reply */
    int thread_count;
    pthread_t threads[THREADS_MAX];
};

static void advance_locked(struct renewal *r, int64_t due_ms)
{
    if (due_ms < r->due_ms) {
        r->due_ms = due_ms;
        pthread_cond_signal(&r->wake);
    }
}

/* If the mount's daemon has exited, the lock counts as lost, because the daemon may have closed its
 * session. */
static bool means_loss(int err)
{
    return err == -ENODATA || err == -ENOTCONN || err == -ECONNABORTED;
}

static void take_reply_locked(struct renewal *r, int err, struct confirmation c)
{
    if (means_loss(err) || err == -ESHUTDOWN) {
        c.timeout_ms = err == -ESHUTDOWN ? -1 : 0;
        r->is_over = true;
    } else if (err) {
        advance_locked(r, clock_boot_ms() + RETRY_MS);
        return;
    } else if (c.asked_ms < r->confirmed_ms) {
        return;
    } else {
        r->confirmed_ms = c.asked_ms;
        r->interval_ms = c.timeout_ms / LEASE_RENEWALS;
        advance_locked(r, r->asked_ms + r->interval_ms);
    }
    send(r->link, &c, sizeof(c), MSG_NOSIGNAL | MSG_DONTWAIT);
}

/* Requests one confirmation, and releases the mutex while it waits. Returns 0 or -errno. */
static int confirm_locked(struct renewal *r)
{
    char text[64] = "";
    char *rest;
    struct confirmation c = { .asked_ms = clock_boot_ms() };
    r->asked_ms = c.asked_ms;
    r->due_ms = c.asked_ms + r->interval_ms;
    pthread_mutex_unlock(&r->mutex);
    int err = fgetxattr(r->lock, "user.zk.lease", text, sizeof(text) - 1) < 0 ? -errno : 0;
    pthread_mutex_lock(&r->mutex);
    if (!err) {
        uint64_t fence = strtoull(text, &rest, 0);
        c.timeout_ms = strtol(rest, NULL, 10);
        r->fence = r->fence ? r->fence : fence;
        err = fence == r->fence && c.timeout_ms > 0 ? 0 : -ENODATA;
    }
    if (!r->is_over) {
        take_reply_locked(r, err, c);
    }
    return err;
}

static int add_thread_locked(struct renewal *r);

static void *renew(void *arg)
{
    struct renewal *r = arg;
    pthread_mutex_lock(&r->mutex);
    while (!r->is_over) {
        int64_t wait_ms = r->due_ms - clock_boot_ms();
        if (wait_ms > 0) {
            const struct timespec until = clock_deadline(wait_ms);
            pthread_cond_timedwait(&r->wake, &r->mutex, &until);
            continue;
        }
        if (++r->busy_count == r->thread_count && r->thread_count < THREADS_MAX) {
            (void)add_thread_locked(r); /* without it, the next request waits for this one */
        }
        confirm_locked(r);
        r->busy_count--;
    }
    pthread_cond_broadcast(&r->wake);
    pthread_mutex_unlock(&r->mutex);
    return NULL;
}

/* The thread leaves all signals but INTERRUPT to the main thread. Returns 0 or -errno. */
static int add_thread_locked(struct renewal *r)
{
    pthread_attr_t attributes;
    sigset_t blocked;
    sigset_t before;
    sigfillset(&blocked);
    sigdelset(&blocked, INTERRUPT);
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    pthread_sigmask(SIG_SETMASK, &blocked, &before);
    int err = pthread_create(&r->threads[r->thread_count], &attributes, renew, r);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    r->thread_count += !err;
    return -err;
}

int renewal_start(int lock, int link, struct renewal **out, uint64_t *fence)
{
    struct renewal *r = *out = xmalloc(sizeof(*r));
    *r = (struct renewal){ .lock = lock, .link = link, .interval_ms = FIRST_INTERVAL_MS };
    pthread_mutex_init(&r->mutex, NULL);
    clock_cond_init(&r->wake);
    pthread_mutex_lock(&r->mutex);
    int err = add_thread_locked(r);
    err = err ? err : confirm_locked(r);
    *fence = r->fence;
    pthread_mutex_unlock(&r->mutex);
    return err;
}

void renewal_hurry(struct renewal *r)
{
    pthread_mutex_lock(&r->mutex);
    advance_locked(r, clock_boot_ms());
    pthread_mutex_unlock(&r->mutex);
}

void renewal_stop(struct renewal *r)
{
    pthread_mutex_lock(&r->mutex);
    r->is_over = true;
    pthread_cond_broadcast(&r->wake);
    /* The signal is repeated, because it can arrive just before a thread makes its request. */
    while (r->busy_count > 0) {
        const struct timespec until = clock_deadline(RETRY_MS);
        bool is_late = pthread_cond_timedwait(&r->wake, &r->mutex, &until) == ETIMEDOUT;
        for (int i = 0; is_late && i < r->thread_count; i++) {
            pthread_kill(r->threads[i], INTERRUPT);
        }
    }
    pthread_mutex_unlock(&r->mutex);
    for (int i = 0; i < r->thread_count; i++) {
        pthread_join(r->threads[i], NULL);
    }
    pthread_cond_destroy(&r->wake);
    pthread_mutex_destroy(&r->mutex);
    free(r);
}
