/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_BIRTH_GATE_H
#define FUSEFS_CORE_OPS_BIRTH_GATE_H

/*
 * Operations that wait until a file has its znode (birth.h, unborn.h): those that look at a file that is being born, or would
 * change its name; an fsync of a scratch file; and what umount(8) asks before it unmounts, for all of them. So the other
 * operations know nothing of births.
 */
#include <stdbool.h>

struct op;
struct request;

/* Whether the operation has to wait. It is held then (held.h), and the caller has nothing more to do with it. */
bool birth_gate_holds(struct request *r, const struct op *op);

#endif
