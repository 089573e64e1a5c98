/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_INVARIANTS_H
#define SERVER_CORE_INVARIANTS_H

/*
 * Checks the invariants that must hold after each call of zab_step, whatever other servers have
 * sent. They are those rules of the ensemble (tests/sim/truth.h) that a single server can check.
 * zab_step terminates the process after a violation, because the server could otherwise lose data
 * that it has acknowledged. Each check takes constant time and does no I/O.
 */
#include <stdbool.h>
#include <stdint.h>

struct zab;

/* The state before a call of zab_step. It is kept to check that the call does not move the accepted
 * epoch or the delivered zxid backwards. */
struct zab_marks {
    int64_t accepted_epoch;
    int64_t delivered_zxid;
    bool is_serving;
};

struct zab_marks invariants_mark(const struct zab *z);

/* Returns a static string that describes the first violated invariant, or NULL if all hold. */
const char *invariants_find_broken(const struct zab *z, const struct zab_marks *before);

#endif
