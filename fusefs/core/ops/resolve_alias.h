/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_RESOLVE_ALIAS_H
#define FUSEFS_CORE_OPS_RESOLVE_ALIAS_H

/* Replaces aliases (alias.h) in a FUSE operation by znode names, so that the operations see only those. */
#include "fusefs/core/ops/ops.h"

/* Runs fn on the operation, with its aliases resolved. An alias of no znode fails with ENOENT, or with EINVAL as a new name. */
void resolve_alias_run(struct request *r, const struct op *op, op_fn *fn);

#endif
