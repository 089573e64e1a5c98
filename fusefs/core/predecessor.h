/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_PREDECESSOR_H
#define FUSEFS_CORE_PREDECESSOR_H

/* What a daemon reads from its predecessor's saved state before it decides on a takeover. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct fusefs_options;

/* What is known of a daemon's options; all 0 if it has saved none. */
struct mount_predecessor {
    bool has_posix;
    bool has_other_acl; /* than the successor */
    int session_timeout_ms;
    int max_data;
};

/* Returns why a mount that has saved this log cannot continue with these options, for the caller to free; NULL if it can. */
char *mount_find_conflict(const uint8_t *log, size_t len, const struct fusefs_options *options,
                          const struct mount_predecessor *known);
/* Whether the mount that has saved this log refuses changes. */
bool mount_was_read_only(const uint8_t *log, size_t len);

enum mount_access {
    MOUNT_ACCESS_READ,
    MOUNT_ACCESS_WRITE,
    MOUNT_ACCESS_CREATE, /* of a child */
    MOUNT_ACCESS_DELETE,
};

/* Calls fn for what that mount depends on: open and unstored files, some directories that it may read, and the znodes of its locks and services. */
void mount_each_access(const uint8_t *log, size_t len,
                       void (*fn)(void *arg, enum mount_access access, const char *path),
                       void *arg);

#endif
