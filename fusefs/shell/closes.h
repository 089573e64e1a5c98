/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_SHELL_CLOSES_H
#define FUSEFS_SHELL_CLOSES_H

/*
 * Orders what a program asks for behind what was closed before. close(2) does not wait for RELEASE, the request that tells
 * of the last close, so one worker can still have that in hand while another one has the program's next request. A lock that
 * ended with the close would seem to be taken, and so would the name of an ephemeral znode.
 *
 * The kernel hands requests out in their order. So it is enough to wait for the workers that have a RELEASE now; each tells
 * by itself, in a signal handler, since only it knows whether its read(2) has returned.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

struct fuse_buf;

enum { CLOSES_WORKERS_MAX = 4 };

struct closes_worker {
    pthread_t thread;
    bool is_there;              /* by closes.lock */
    atomic_uint turns;          /* times that it was seen without a RELEASE */
    const struct fuse_buf *buf; /* where it receives its requests */
};

struct closes {
    pthread_mutex_t lock; /* a leaf */
    struct closes_worker workers[CLOSES_WORKERS_MAX];
};

void closes_init(struct closes *c);
/* The calling thread is the worker of that number, and receives requests in buf, until it leaves. Leaving twice is fine. */
void closes_enter(struct closes *c, int number, const struct fuse_buf *buf);
void closes_leave(struct closes *c);
/* The calling worker is done with its last request, and about to receive the next one. */
void closes_next(void);

/* Returns when every last close that the kernel has told of before is dealt with: some microseconds. Called by a worker
 * that has a request, without a lock; for other threads it does nothing. */
void closes_wait(struct closes *c);

#endif
