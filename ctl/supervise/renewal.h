/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SUPERVISE_RENEWAL_H
#define CTL_SUPERVISE_RENEWAL_H

/*
 * Renews the lease of a lock (ctl/core/lease.h) at a fixed rate, and sends each confirmation to a
 * socket. A confirmation counts from the time of its request, so a renewal that waited for the
 * previous reply would have to fit two slow replies into one lease. Each request blocks in the
 * mount, and therefore takes a thread. Two threads suffice while the ensemble answers promptly.
 *
 * The messages are in the order of their requests, and none follows one that ends the lease. A
 * process may fork while the renewal runs, but the child must not use the renewal.
 */
#include <stdint.h>

/* The message on the socket. */
struct confirmation {
    int64_t asked_ms;
    /* The session timeout; 0 if the lock is lost, or -1 if no further confirmation will follow. */
    int64_t timeout_ms;
};

struct renewal;

/* Starts the renewal of the locked descriptor, and waits for its first confirmation, which a caught
 * signal can interrupt. Returns 0 and the lock's fencing token, or -errno. Both descriptors must
 * stay open until renewal_stop, which the caller must call after a failure too. */
int renewal_start(int lock, int link, struct renewal **out, uint64_t *fence);

/* Requests the next confirmation at once. */
void renewal_hurry(struct renewal *r);

/* Interrupts the requests in flight, waits for them, and frees the renewal. signals_init must have
 * been called. */
void renewal_stop(struct renewal *r);

#endif
