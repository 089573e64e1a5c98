/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_MONITOR_H
#define CTL_BASE_MONITOR_H

/*
 * Waits for a change of what was last read. A reader brackets each look with monitor_begin and monitor_end, and adds each watch
 * before it reads what the watch covers. Events only say "look again", so a lost or repeated one cannot mislead.
 */
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/buf.h"

struct monitor {
    int inotify;
    int mounts;         /* /proc/self/mountinfo; -1: unavailable */
    struct buf watches; /* array of struct watch */
    struct buf stale;   /* the previous look's watches, between monitor_begin and monitor_end */
    /* The paths of the last look, each with its NUL. A final slash includes the subtree. */
    struct buf paths;
    char *table;  /* the last text read from mounts; NULL: unknown */
    dev_t device; /* of a zkfs mount, as checked since the mounts last changed; 0: none */
    int64_t again_ms; /* when to look once more without an event */
};

int monitor_init(struct monitor *m);
void monitor_fini(struct monitor *m);
void monitor_begin(struct monitor *m);
void monitor_end(struct monitor *m);

/* Watches a file's contents, or a directory's entries and their contents. With a name, watches only that entry's existence. */
int monitor_add(struct monitor *m, const char *path, const char *name);

/* Also watches the mounts above and below the place that a local path with links leads to. */
void monitor_add_mounts(struct monitor *m, const char *path);

/* Makes monitor_wait report a reason to look again within CTL_RETRY_MS, for a change that will raise no event. */
void monitor_look_again(struct monitor *m);

/* files_check_mount for an existing path on this device. The monitor caches a success, which saves requests to the daemon. */
int monitor_check_mount(struct monitor *m, const char *path, dev_t device);

/* realpath of an absolute path, which also watches each name on the way, the missing one included, and then the result. */
int monitor_resolve(struct monitor *m, const char *path, char real[PATH_MAX]);

/* Waits for an event, a change of a mount on a watched path, an error on held (-1: none), a signal or the deadline. Returns whether there is
 * reason to look again, other than the last two. */
bool monitor_wait(struct monitor *m, int held, int64_t deadline_ms);

#endif
