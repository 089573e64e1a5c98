/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_MOUNT_TABLE_H
#define CTL_CORE_MOUNT_TABLE_H

/* Finds the lines of /proc/self/mountinfo that decide where some paths lead. Pure. */
#include <stdint.h>

#include "common/buf.h"

/* Returns a hash of the mounts at or above one of the paths, or below one that ends in a slash. Each path has its NUL. */
uint64_t mount_table_hash(const char *table, const struct buf *paths);

#endif
