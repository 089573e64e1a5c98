/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_EAGER_DIALER_H
#define SERVER_NET_EAGER_DIALER_H

/*
 * One connection to another server, which may have several addresses. The next one is tried as soon as the last
 * one has failed, or has not answered for a moment; the first that is up is taken. So an address that is dead
 * costs that moment and not a whole time-out:
 *
 *      10.0.1.3:3888  --------- no answer --- given up
 *      10.0.2.3:3888            --- up: taken
 *
 * When all are silent they are looked up and tried again beside those that wait: a name may stand for another
 * address by now, and a SYN may have been lost.
 *
 * The struct belongs to the caller and may dial again and again. Loop thread only.
 */
#include "server/core/quorum_config.h"
#include "server/net/dialer.h"

enum member_port { MEMBER_QUORUM_PORT, MEMBER_ELECTION_PORT };

/* Once for each eager_dialer_start, from the loop. fd, error: as in dialer_done_fn; host: the one that has answered. The
 * dialer is free again. */
typedef void eager_dialer_done_fn(void *arg, int fd, const char *host, const char *error);

struct eager_dialer {
    struct loop *loop;                      /* borrowed */
    struct resolver *resolver;              /* borrowed */
    const struct quorum_address *addresses; /* borrowed while busy */
    size_t address_count;
    enum member_port port;
    int64_t deadline_ms;
    struct eager_try *tries; /* owned */
    size_t try_count;        /* that there may be */
    size_t begun;            /* of them */
    struct loop_timer next;  /* set while busy and not all have begun */
    bool is_busy;
    eager_dialer_done_fn *done;
    void *arg;
};

void eager_dialer_init(struct eager_dialer *d, struct loop *loop, struct resolver *resolver,
                       eager_dialer_done_fn *done, void *arg);
void eager_dialer_fini(struct eager_dialer *d);
/* Must not be busy. timeout_ms is for all of it. */
void eager_dialer_start(struct eager_dialer *d, const struct quorum_address *addresses,
                        size_t count, enum member_port port, int timeout_ms);
/* Nothing is reported any more. Fine when it is not busy. */
void eager_dialer_cancel(struct eager_dialer *d);

#endif
