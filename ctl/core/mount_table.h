/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_MOUNT_TABLE_H
#define CTL_CORE_MOUNT_TABLE_H

/* Hashes the lines of /proc/self/mountinfo that affect a set of paths, so that the caller can
 * detect a relevant mount or unmount. This module does no I/O. */
#include <stdint.h>

#include "common/buf.h"

/* Returns a hash of the table's lines whose mount point is at or above one of the paths. If a path
 * ends in a slash, the mounts below that path count too. `paths` holds a sequence of NUL-terminated
 * strings. */
uint64_t mount_table_hash(const char *table, const struct buf *paths);

#endif
