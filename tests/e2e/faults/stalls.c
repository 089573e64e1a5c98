/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A library for LD_PRELOAD that makes a quiet machine a busy one: now and then a thread stands still for up to 80 ms, where it
 * has been woken or is about to send or to sync. It holds up every program of a story, ours, Apache's and the test itself.
 * zkfs also receives watch events late, which fails a test that reads another client's change without a barrier.
 */
#include <dlfcn.h>
#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "common/prng.h"

/* A thread stalls at one of ONE_IN calls, and is left alone for up to CALM_MS after that. */
enum { ONE_IN = 6, SHORTEST_MS = 10, LONGEST_MS = 80, CALM_MS = 500, NS_PER_MS = 1000000 };

/* The C library's function of this name. */
#define REAL(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

static void stall(void)
{
    static _Thread_local int64_t calm_until_ms;
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    int64_t now_ms = now.tv_sec * 1000 + now.tv_nsec / NS_PER_MS;
    struct prng dice = { (uint64_t)now.tv_nsec };
    if (now_ms < calm_until_ms || prng_below(&dice, ONE_IN) != 0) {
        return;
    }
    int saved = errno;
    int64_t ms = SHORTEST_MS + (int64_t)prng_below(&dice, LONGEST_MS - SHORTEST_MS);
    nanosleep(&(struct timespec){ .tv_nsec = ms * NS_PER_MS }, NULL);
    calm_until_ms = now_ms + ms + (int64_t)prng_below(&dice, CALM_MS);
    errno = saved;
}

static int stall_if_woken(int ready)
{
    if (ready > 0) {
        stall();
    }
    return ready;
}

int epoll_wait(int fd, struct epoll_event *events, int most, int timeout_ms)
{
    return stall_if_woken(REAL(epoll_wait)(fd, events, most, timeout_ms));
}

int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
    return stall_if_woken(REAL(poll)(fds, count, timeout_ms));
}

int fdatasync(int fd)
{
    stall();
    return REAL(fdatasync)(fd);
}

ssize_t writev(int fd, const struct iovec *parts, int count)
{
    stall();
    return REAL(writev)(fd, parts, count);
}

ssize_t send(int fd, const void *bytes, size_t len, int flags)
{
    stall();
    return REAL(send)(fd, bytes, len, flags);
}

/* zkfs reads a frame's length into the first buffer and the frame into the second. A watch event has xid -1. */
static bool is_watch_event(const struct msghdr *message, ssize_t len)
{
    const int32_t xid = -1;
    return strcmp(program_invocation_short_name, "zkfs") == 0 && message->msg_iovlen == 2 &&
           message->msg_iov[0].iov_len == sizeof(int32_t) &&
           len >= (ssize_t)(2 * sizeof(int32_t)) &&
           memcmp(message->msg_iov[1].iov_base, &xid, sizeof(xid)) == 0;
}

ssize_t recvmsg(int fd, struct msghdr *message, int flags)
{
    ssize_t len = REAL(recvmsg)(fd, message, flags);
    if (is_watch_event(message, len)) {
        nanosleep(&(struct timespec){ .tv_nsec = (long)SHORTEST_MS * NS_PER_MS }, NULL);
    }
    return len;
}
