/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_TREE_LIMITS_H
#define CTL_BASE_TREE_LIMITS_H

/* The limits of a directory that `zkfsctl publish` stores and `zkfsctl follow` reads. If you change
 * them, also update say_reason and docs/reference/rollouts.md, which quote them. */
enum { DEPTH_MAX = 32, ENTRIES_MAX = 200000 };

#endif
