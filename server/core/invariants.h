/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CORE_INVARIANTS_H
#define SERVER_CORE_INVARIANTS_H

/*
 * What holds after each step of Zab, whatever other servers have said: the share of one server in the rules that
 * tests/sim/truth.h holds of a whole ensemble. A server that went on without one of them could lose what it has promised, so
 * zab_step ends the process. Each takes constant time. Pure.
 */
#include <stdbool.h>
#include <stdint.h>

struct zab;

/* What must not go back, as it was before the step. */
struct zab_marks {
    int64_t accepted_epoch;
    int64_t delivered_zxid;
    bool is_serving;
};

struct zab_marks invariants_mark(const struct zab *z);

/* Returns the first rule that is broken, as a static text, or NULL. */
const char *invariants_find_broken(const struct zab *z, const struct zab_marks *before);

#endif
