/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_EXPORT_RECORD_H
#define CLI_EXPORT_RECORD_H

/* One znode of an export or of a live subtree. */
#include "common/proto/export.h"

struct export_record {
    struct export_znode znode; /* only the path, if it is unreadable or ephemeral */
    bool is_unreadable;
    /* Of a live znode: */
    bool is_ephemeral;
    int32_t version;
    int32_t aversion;
};

/* Whether the relative path is a proper descendant of the relative path dir. */
static inline bool export_is_below(struct slice path, struct slice dir)
{
    return path.len > dir.len && (dir.len == 1 || (path.data[dir.len] == '/' &&
                                                   memcmp(path.data, dir.data, dir.len) == 0));
}

#endif
