/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_INVARIANTS_H
#define SERVER_CORE_INVARIANTS_H

/*
 * Checks the invariants that must hold after each step of Zab, whatever other servers have sent.
 * They are the part of the ensemble's rules (tests/sim/truth.h) that a single server can check. A
 * server that continued after a violation could lose data that it has acknowledged, so zab_step
 * terminates the process. Each check takes constant time and does no I/O.
 */
#include <stdbool.h>
#include <stdint.h>

struct zab;

/* The state before a step of Zab, which is kept to check that the step does not move the accepted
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
