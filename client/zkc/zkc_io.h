/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_IO_H
#define CLIENT_ZKC_ZKC_IO_H

/*
 * The thread that works libzookeeper's handle; private to zkc*.c. The library has no threads of its own
 * (libzookeeper/adaptor.c), to which each request and each answer would have to be handed over. So the calling thread has to
 * be alone with it:
 *
 *      it waits for the server   whoever holds zkc's lock; a FUSE worker sends its request itself
 *      it is at work             only the thread, and the callbacks that it makes, without a lock;
 *                                what others call is parked, and sent before it waits again
 *
 * What the thread calls in one turn leaves together (transport.h).
 */
#include <pthread.h>
#include <stdbool.h>
#include <zookeeper/zookeeper.h>

struct zkc;

struct zkc_io {
    pthread_t thread;
    zhandle_t *zh; /* for the thread itself, which outlasts zkc->zh */
    bool runs;
    int wake_fd; /* by zkc's lock; eventfd, -1: the thread does not run */
    int socket;  /* who may use the handle; -1: not connected */
    bool waits;  /* by zkc's lock: it does not use the handle */
    bool ends;   /* by zkc's lock: it is to end */
};

/* z->zh is open. 0 or -errno. */
int zkc_io_start(struct zkc *z);
/* Waits for the callback that it is in. From then on the handle is the caller's. */
void zkc_io_stop(struct zkc *z);
/* Whether the calling thread may use the handle now. */
bool zkc_io_is_mine_locked(const struct zkc *z);
/* The thread is to look for parked calls, and for what has not fitted the socket. */
void zkc_io_wake_locked(struct zkc *z);
/* Requests have been given to the library: they leave now, at zkc_uncork, or at the end of the thread's turn. */
void zkc_io_flush_locked(struct zkc *z);

#endif
