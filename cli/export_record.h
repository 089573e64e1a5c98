/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_EXPORT_RECORD_H
#define CLI_EXPORT_RECORD_H

/* Defines the record that describes one znode, whether it was read from an export file or from the
 * servers. */
#include "common/proto/export.h"

struct export_record {
    struct export_znode znode; /* Only the path is set if the znode is unreadable or ephemeral. */
    bool is_unreadable;
    /* The remaining fields are set only for a znode that was read from the servers. */
    bool is_ephemeral;
    int32_t version;
    int32_t aversion;
};

/* Returns true if path is a descendant of dir, and not dir itself. Both paths must be absolute, or
 * both relative to the same subtree. */
static inline bool export_is_below(struct slice path, struct slice dir)
{
    return path.len > dir.len && (dir.len == 1 || (path.data[dir.len] == '/' &&
                                                   memcmp(path.data, dir.data, dir.len) == 0));
}

#endif
