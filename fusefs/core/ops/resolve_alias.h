/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_OPS_RESOLVE_ALIAS_H
#define FUSEFS_CORE_OPS_RESOLVE_ALIAS_H

/* The mount shows a znode whose name is too long under a shorter alias (alias.h). This module
 * replaces the aliases in a FUSE operation with the real znode names, so that the handlers never
 * see an alias. The event helper's requests bypass this module. */
#include "fusefs/core/ops/ops.h"

/* Calls fn on the operation, with each alias replaced by the real znode name. If an alias matches
 * no znode, a lookup, unlink or rmdir fails with ENOENT, and any other operation fails with
 * EINVAL. */
void resolve_alias_run(struct request *r, const struct op *op, op_fn *fn);

#endif
