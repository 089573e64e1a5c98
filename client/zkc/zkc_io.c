/* SPDX-License-Identifier: Apache-2.0 */
/* Its header hides what drives a handle from those who link the library with threads. */
#undef THREADED

#include "client/zkc/zkc_io.h"

#include <errno.h>
#include <poll.h>
#include <stdint.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/list.h"
#include "client/zkc/zkc_call.h"
#include "client/zkc/zkc_dial.h"
#include "client/libzookeeper/transport.h"

/* Calls that are sent without giving the lock back. */
enum { AT_ONCE = 64 };

/* Where the calling thread is between zkc_cork and zkc_uncork. */
static __thread enum { CORK_NONE, CORK_SET, CORK_HOLDS_REQUESTS } cork;

/* Sends what others have called meanwhile. If there was nothing, and the thread is to wait next,
 * they send it themselves from now on. */
static bool send_parked(struct zkc *z, bool waits_next)
{
    struct list refused;
    list_init(&refused);
    pthread_mutex_lock(&z->lock);
    bool is_needed = z->connected && z->parked_count > 0;
    if (is_needed) {
        zkc_call_send_parked_locked(z, AT_ONCE, &refused);
    }
    z->io.waits = waits_next && !is_needed;
    pthread_mutex_unlock(&z->lock);
    zkc_call_fail_all(&refused, ZBADARGUMENTS);
    return is_needed;
}

/* The library's events; *ends: zkc_io_stop has been called. */
static int wait_for_events(struct zkc *z, const struct zkc_wait *w, bool *ends)
{
    struct pollfd fds[] = { { .fd = z->io.wake_fd, .events = POLLIN },
                            { .fd = w->fd, .events = w->events } };
    int count = poll(fds, 2, w->timeout_ms);
    pthread_mutex_lock(&z->lock);
    z->io.waits = false;
    *ends = z->io.ends;
    pthread_mutex_unlock(&z->lock);
    uint64_t wakes;
    if (count <= 0 || (fds[0].revents && read(z->io.wake_fd, &wakes, sizeof(wakes)) < 0)) {
        return 0;
    }
    bool is_broken = fds[1].revents & (POLLERR | POLLHUP);
    return (is_broken || fds[1].revents & POLLIN ? ZOOKEEPER_READ : 0) |
           (is_broken || fds[1].revents & POLLOUT ? ZOOKEEPER_WRITE : 0);
}

static void *io_main(void *arg)
{
    struct zkc *z = arg;
    pthread_mutex_lock(&z->lock);
    zhandle_t *zh = z->zh;
    pthread_mutex_unlock(&z->lock);
    zkc_dial_begin(z);
    for (bool ends = !zh; !ends;) {
        struct zkc_wait w = zkc_dial_next_wait(z, zh);
        z->io.socket = w.fd;
        w.events |= transport_flush(w.fd) ? 0 : POLLOUT;
        if (send_parked(z, true)) {
            continue; /* it may be waiting for something else now */
        }
        int events = wait_for_events(z, &w, &ends);
        /* One answer at a time; the library tells when there is none left. */
        bool is_silent = events == 0;
        while (!ends && zkc_dial_process(z, zh, events) && (events & ZOOKEEPER_READ)) {
            events = ZOOKEEPER_READ;
            zkc_trees_dispatch_events(z);
            send_parked(z, false);
            transport_flush_if_read(w.fd); /* an event waits for the read behind its watch */
        }
        zkc_trees_dispatch_events(z);
        if (!ends) {
            zkc_dial_end_wait(z, zh, is_silent);
        }
    }
    return NULL;
}

int zkc_io_start(struct zkc *z)
{
    z->io.wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (z->io.wake_fd < 0) {
        return -errno;
    }
    pthread_mutex_lock(&z->lock); /* it knows itself by z->io.thread */
    z->io.ends = false;
    z->io.waits = false;
    int err = pthread_create(&z->io.thread, NULL, io_main, z);
    pthread_mutex_unlock(&z->lock);
    if (err) {
        close(z->io.wake_fd);
        z->io.wake_fd = -1;
    }
    z->io.runs = err == 0;
    return -err;
}

void zkc_io_stop(struct zkc *z)
{
    if (!z->io.runs) {
        return;
    }
    pthread_mutex_lock(&z->lock);
    z->io.ends = true;
    zkc_io_wake_locked(z);
    pthread_mutex_unlock(&z->lock);
    pthread_join(z->io.thread, NULL);
    pthread_mutex_lock(&z->lock); /* others wake the thread any time */
    close(z->io.wake_fd);
    z->io.wake_fd = -1;
    pthread_mutex_unlock(&z->lock);
    z->io.runs = false;
}

bool zkc_io_is_mine_locked(const struct zkc *z)
{
    return z->io.waits || pthread_equal(z->io.thread, pthread_self());
}

void zkc_io_flush_locked(struct zkc *z)
{
    if (!z->io.waits) {
        return;
    }
    if (cork != CORK_NONE) {
        cork = CORK_HOLDS_REQUESTS;
    } else if (!transport_flush(z->io.socket)) {
        zkc_io_wake_locked(z);
    }
}

void zkc_cork(void)
{
    cork = CORK_SET;
}

void zkc_uncork(struct zkc *z)
{
    bool has_requests = cork == CORK_HOLDS_REQUESTS;
    cork = CORK_NONE;
    if (!has_requests) {
        return;
    }
    pthread_mutex_lock(&z->lock);
    if (z->connected) {
        zkc_io_flush_locked(z);
    }
    pthread_mutex_unlock(&z->lock);
}

void zkc_io_wake_locked(struct zkc *z)
{
    uint64_t one = 1;
    ssize_t written = write(z->io.wake_fd, &one, sizeof(one));
    (void)written; /* it can only be full, and then it is readable already */
}
