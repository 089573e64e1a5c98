/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_PREDECESSOR_H
#define FUSEFS_CORE_PREDECESSOR_H

/* Lets a new daemon inspect the state that the previous daemon (its predecessor) has saved, before
 * it decides whether to take over the mount. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct fusefs_options;

/* The previous daemon's options, as far as they can conflict with those of the new daemon. */
struct mount_predecessor {
    bool has_other_acl; /* the previous daemon's option `acl=` differs from the new daemon's */
    int session_timeout_ms;
    int max_data;
};

/* Checks whether a new daemon with the given options can take over the mount whose state is saved
 * in `log`. Returns NULL if it can. Otherwise returns a string with the reason, which the caller
 * frees. */
char *mount_find_conflict(const uint8_t *log, size_t len, const struct fusefs_options *options,
                          const struct mount_predecessor *known);
/* Returns true if the mount that saved this log was read-only. */
bool mount_was_read_only(const uint8_t *log, size_t len);

enum mount_access {
    MOUNT_ACCESS_READ,
    MOUNT_ACCESS_WRITE,
    MOUNT_ACCESS_CREATE, /* permission to create a child */
    MOUNT_ACCESS_DELETE,
};

/* Calls fn for each path to which a new daemon needs access in order to take over the mount whose
 * state is saved in `log`. The paths are the mount's open files, the directories of its files that
 * exist only in memory, and some of the directories that it may read. They also include the znodes
 * of its locks and of its registrations in .zk/service. */
void mount_each_access(const uint8_t *log, size_t len,
                       void (*fn)(void *arg, enum mount_access access, const char *path),
                       void *arg);

#endif
