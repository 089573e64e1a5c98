/* SPDX-License-Identifier: Apache-2.0 */
/* Changes of options that a saved state rules out. They are inferred from its objects, because 57638739 saved no options. */
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/lock/lock.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/takeover/format.h"
#include "fusefs/core/takeover/load.h"
#include "fusefs/core/tree/times.h"
#include "fusefs/options/options.h"

static struct record node_record(const struct saved_state *s, uint64_t ino, struct node_head *head)
{
    const struct saved_object *o = saved_state_find(s, RECORD_NODE, ino);
    struct record r = { .at = NULL };
    if (o) {
        r = o->record;
    }
    *head = (struct node_head){ 0 };
    format_node_head(&r, head);
    return r;
}

/* depth ends a cycle in a damaged state. */
static char *path_of(const struct saved_state *s, uint64_t ino, int depth)
{
    struct node_head head;
    node_record(s, ino, &head);
    if (ino == INODE_ROOT || !head.name || depth == 0) {
        return xstrdup("/");
    }
    char *parent = path_of(s, head.parent, depth - 1);
    char *path = name_join(parent, head.name);
    free(parent);
    return path;
}

static bool is_queue_in(const char *queue, const char *dir, const char *chroot, const char *path)
{
    char *expected = lock_name_queue_in(dir, chroot, path);
    bool is_same = strcmp(queue, expected) == 0;
    free(expected);
    return is_same;
}

/* Whether lock_dir would put the file's queue elsewhere. The file may have been renamed since it was locked. */
static bool moves_queue(const struct fusefs_options *options, const char *queue, const char *path)
{
    const char *chroot = options->hosts ? strchr(options->hosts, '/') : NULL; /* NULL: embedded */
    char *dir = xstrndup(queue, (size_t)(name_base(queue) - queue - 1));
    char *beside = lock_name_queue(path);
    bool is_beside = strcmp(queue, beside) == 0;
    bool is_in_lock_dir = is_queue_in(queue, dir, chroot ? chroot : "", path);
    bool moves = is_in_lock_dir && !is_beside;
    if (options->lock_dir) {
        moves = strcmp(dir, options->lock_dir) != 0 || (is_beside && !is_in_lock_dir);
    }
    free(beside);
    free(dir);
    return moves;
}

static char *check_lock(const struct saved_state *s, const struct fusefs_options *options,
                        struct record r)
{
    enum { DEPTH_MAX = 4096 };
    struct lock_head head = { 0 };
    struct lock lock = { 0 };
    format_lock_head(&r, &head);
    format_lock(&r, &lock);
    if (!head.fh || lock.sm.is_dir || !head.queue || head.queue[0] != '/') {
        return NULL;
    }
    char *path = path_of(s, head.inode, DEPTH_MAX);
    char *conflict = NULL;
    if (moves_queue(options, head.queue, path)) {
        conflict = xasprintf("lock_dir= cannot change while %s is locked, with the queue %s", path,
                             head.queue);
    }
    free(path);
    return conflict;
}

/* Only a mount with -o posix reads the modes that are stored in the ensemble. */
static bool has_stored_modes(const struct saved_state *s)
{
    struct node_head head;
    struct times times = { 0 };
    struct record r = node_record(s, INODE_ROOT, &head);
    struct inode root = { .kind = INODE_DIR, .times = head.has_times ? &times : NULL };
    int64_t poll_state = 0;
    list_init(&root.dir.gaps);
    format_node(&r, &root, &poll_state);
    free(root.local);
    free(root.made);
    return root.metadata.stored.state != METADATA_UNKNOWN;
}

char *mount_find_conflict(const uint8_t *log, size_t len, const struct fusefs_options *options,
                          bool had_posix)
{
    struct saved_state s;
    char *conflict = NULL;
    if (!saved_state_load(&s, log, len)) {
        conflict = xstrdup("its state is damaged");
    } else if (options->allow_other && !options->posix && (had_posix || has_stored_modes(&s))) {
        conflict = xstrdup("without posix, allow_other would open its private files to all users");
    }
    for (size_t i = 0; !conflict && i < s.count; i++) {
        if (s.objects[i]->record.type == RECORD_LOCK) {
            conflict = check_lock(&s, options, s.objects[i]->record);
        }
    }
    saved_state_fini(&s);
    return conflict;
}
