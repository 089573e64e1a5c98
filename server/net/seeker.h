/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_SEEKER_H
#define SERVER_NET_SEEKER_H

/*
 * Looks up the names of a server in turn until one of them resolves. Loop thread only.
 */
#include "server/core/quorum_config.h"
#include "server/net/resolver.h"

/* One of them stands for an address; the seeker is free again. */
typedef void seeker_found_fn(void *arg);

struct seeker {
    struct loop *loop;                      /* borrowed */
    struct resolver *resolver;              /* borrowed */
    const struct quorum_address *addresses; /* borrowed while busy */
    size_t address_count;
    size_t next;                  /* of them */
    struct resolver_query *query; /* NULL: not resolving */
    struct loop_timer again;
    bool has_moved;
    bool is_busy;
    seeker_found_fn *found;
    void *arg;
};

void seeker_init(struct seeker *s, struct loop *loop, struct resolver *resolver,
                 seeker_found_fn *found, void *arg);
/* Must not be busy. has_moved: the addresses of earlier lookups do not count. */
void seeker_start(struct seeker *s, const struct quorum_address *addresses, size_t count,
                  bool has_moved);
/* Nothing is reported any more. Fine when it is not busy. */
void seeker_cancel(struct seeker *s);

#endif
