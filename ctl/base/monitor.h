/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_MONITOR_H
#define CTL_BASE_MONITOR_H

/*
 * Waits, with inotify, until files that the caller has read change. The caller puts each round of
 * reads between monitor_begin and monitor_end, and adds each watch before it reads the watched
 * file. An event only prompts the caller to read everything again, so the caller does not depend on
 * the number or the details of the events.
 */
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/buf.h"

struct monitor {
    int inotify;
    int mounts;         /* the descriptor of /proc/self/mountinfo, or -1 if unavailable */
    struct buf watches; /* array of struct watch */
    struct buf stale;   /* the old watches, kept from monitor_begin until monitor_end */
    /* The paths used since the last monitor_begin, each terminated by a NUL. A path that ends in a
     * slash includes its subtree. */
    struct buf paths;
    char *table;  /* the last contents of /proc/self/mountinfo, or NULL if unknown */
    dev_t device; /* a device verified as a zkfs mount since the mount table last changed, or 0 */
    int64_t again_ms; /* when monitor_wait returns true even without an event */
};

int monitor_init(struct monitor *m);
void monitor_fini(struct monitor *m);
void monitor_begin(struct monitor *m);
void monitor_end(struct monitor *m);

/* Watches a file's contents, or a directory's entries and their contents. If `name` is not NULL,
 * watches only whether the directory has an entry of that name. */
int monitor_add(struct monitor *m, const char *path, const char *name);

/* Resolves the symbolic links in a local path, and also watches for changes of the mounts above and
 * below the resolved path. */
void monitor_add_mounts(struct monitor *m, const char *path);

/* Makes monitor_wait return true within CTL_RETRY_MS. Use this when a change is expected that will
 * raise no event. */
void monitor_look_again(struct monitor *m);

/* Calls mount_check for an existing path on the given device. The monitor caches a success,
 * which saves requests to the daemon. */
int monitor_check_mount(struct monitor *m, const char *path, dev_t device);

/* Resolves an absolute path like realpath, and watches the resolved path. On the way, it also
 * watches each symbolic link, and each component on a FUSE mount, including one that is missing. */
int monitor_resolve(struct monitor *m, const char *path, char real[PATH_MAX]);

/* Waits until a watched file changes, a mount on a watched path changes, or the descriptor `held`
 * (which may be -1) reports an error. Returns true in these cases, and the caller should then read
 * its files again. A signal or the deadline also ends the wait, but does not make the result
 * true. */
bool monitor_wait(struct monitor *m, int held, int64_t deadline_ms);

#endif
