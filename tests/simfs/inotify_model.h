/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_INOTIFY_MODEL_H
#define TESTS_SIMFS_INOTIFY_MODEL_H

/* inotify(7) on the simulated kernel's inodes. */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/vnode.h"

struct inotify {
    struct list watches;
    struct list events;
    struct waiters readers;
};

struct inotify_news {
    uint32_t mask;
    char name[NAME_BYTES]; /* "": the watched inode itself */
    bool is_of_helper;     /* the event helper's call has raised it, which no real watcher is told */
};

void inotify_begin(struct inotify *i);
void inotify_end(struct inotify *i);
void inotify_watch(struct inotify *i, struct vnode *v);
/* The next event; false: none within that time. */
bool inotify_read(struct inotify *i, int64_t us_max, struct inotify_news *out);

/* From the kernel: something has happened to the name in the directory, or to the inode itself. */
void inotify_tell(struct vnode *v, uint32_t mask, const char *name);

#endif
