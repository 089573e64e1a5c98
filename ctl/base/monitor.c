/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/base/monitor.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "common/clock.h"
#include "ctl/base/files.h"
#include "ctl/base/mount.h"
#include "ctl/base/program.h"
#include "ctl/base/signals.h"
#include "ctl/core/mount_table.h"
#include "ctl/core/words.h"

enum {
    NAME_EVENTS = IN_CREATE | IN_DELETE | IN_MOVE | IN_DELETE_SELF | IN_MOVE_SELF,
    ALL_EVENTS = NAME_EVENTS | IN_MODIFY | IN_CLOSE_WRITE | IN_ATTRIB,
    LINKS_MAX = 40,
};

struct watch {
    int wd;
    uint64_t name; /* the hash of the only entry name to watch, or 0 for all entries */
};

static uint64_t hash_name(const char *name)
{
    return words_hash(WORDS_HASH_START, name, strlen(name));
}

static size_t count_watches(const struct buf *array)
{
    return array->len / sizeof(struct watch);
}

static char *read_mount_table(void)
{
    struct buf table = BUF_EMPTY;
    if (files_read_path("/proc/self/mountinfo", &table) != 0) {
        buf_fini(&table);
        return NULL;
    }
    return buf_take_str(&table);
}

static void note_path(struct monitor *m, const char *dir, const char *name)
{
    buf_printf(&m->paths, "%s/%s", strcmp(dir, "/") == 0 ? "" : dir, name ? name : "");
    buf_append(&m->paths, "", 1);
}

void monitor_add_mounts(struct monitor *m, const char *path)
{
    char *real = realpath(path, NULL);
    if (real) {
        note_path(m, real, NULL);
    }
    free(real);
}

int monitor_init(struct monitor *m)
{
    *m = (struct monitor){ .inotify = inotify_init1(IN_CLOEXEC | IN_NONBLOCK),
                           .mounts = -1,
                           .again_ms = CTL_NEVER };
    if (m->inotify < 0) {
        return errno == EMFILE ? -ETOOMANYREFS : -errno;
    }
    m->mounts = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
    m->table = read_mount_table();
    return 0;
}

void monitor_fini(struct monitor *m)
{
    files_close(m->inotify);
    files_close(m->mounts);
    buf_fini(&m->watches);
    buf_fini(&m->paths);
    free(m->table);
    buf_fini(&m->stale);
}

static int compare_watches(const void *a, const void *b)
{
    return ((const struct watch *)a)->wd - ((const struct watch *)b)->wd;
}

void monitor_end(struct monitor *m)
{
    buf_reserve(&m->watches, 0); /* qsort must not be given NULL */
    void *current = m->watches.data;
    size_t count = count_watches(&m->watches);
    qsort(current, count, sizeof(struct watch), compare_watches);
    for (size_t i = 0; i < count_watches(&m->stale); i++) {
        const struct watch *old = (const struct watch *)m->stale.data + i;
        if (!bsearch(old, current, count, sizeof(*old), compare_watches)) {
            inotify_rm_watch(m->inotify, old->wd);
        }
    }
    buf_reset(&m->stale);
}

int monitor_add(struct monitor *m, const char *path, const char *name)
{
    note_path(m, path, name);
    uint32_t mask = IN_MASK_ADD | (name ? NAME_EVENTS : ALL_EVENTS);
    const struct watch watch = { inotify_add_watch(m->inotify, path, mask),
                                 name ? hash_name(name) : 0 };
    if (watch.wd < 0) {
        return errno == ENOSPC ? -ETOOMANYREFS : -errno;
    }
    buf_append(&m->watches, &watch, sizeof(watch));
    return 0;
}

void monitor_look_again(struct monitor *m)
{
    m->again_ms = signals_after(CTL_RETRY_MS);
}

int monitor_check_mount(struct monitor *m, const char *path, dev_t device)
{
    int err = device == m->device ? 0 : mount_check(path);
    if (!err && m->mounts >= 0) {
        m->device = device;
    }
    return err;
}

/* Resolves one path component by appending `name` to `real`, and leaves `target` empty. If the
 * component is a symbolic link, `real` is unchanged and `target` receives the link's text. A local
 * directory is watched only if the component is a link, so that a busy /tmp does not wake the
 * process. */
static int descend(struct monitor *m, char *real, const char *name, char target[PATH_MAX])
{
    char next[PATH_MAX];
    struct statfs fs;
    struct stat st;
    const char *dir = real[0] ? real : "/";
    if (snprintf(next, sizeof(next), "%s/%s", real, name) >= (int)sizeof(next)) {
        return -ENAMETOOLONG;
    }
    note_path(m, dir, name);
    bool is_fuse = (stat(dir, &st) == 0 && st.st_dev == m->device) ||
                   (statfs(dir, &fs) == 0 && fs.f_type == FUSE_SUPER_MAGIC);
    if (is_fuse || (lstat(next, &st) == 0 && S_ISLNK(st.st_mode))) {
        int err = monitor_add(m, dir, name);
        if (err && err != -EACCES) {
            return err;
        }
    }
    ssize_t len = readlink(next, target, PATH_MAX - 1);
    if (len < 0 && errno != EINVAL) {
        return -errno;
    }
    target[len < 0 ? 0 : len] = '\0';
    if (len < 0) {
        memcpy(real, next, strlen(next) + 1);
    }
    return 0;
}

int monitor_resolve(struct monitor *m, const char *path, char real[PATH_MAX])
{
    char left[PATH_MAX];
    char target[PATH_MAX];
    char joined[PATH_MAX];
    if (snprintf(left, sizeof(left), "%s", path) >= (int)sizeof(left)) {
        return -ENAMETOOLONG;
    }
    real[0] = '\0';
    int links = 0;
    for (char *rest = left; rest;) {
        const char *name = strsep(&rest, "/");
        if (strcmp(name, "..") == 0 && real[0]) {
            *strrchr(real, '/') = '\0';
            continue;
        }
        if (name[0] == '\0' || strcmp(name, ".") == 0 || strcmp(name, "..") == 0) {
            continue;
        }
        int err = descend(m, real, name, target);
        if (err) {
            return err;
        }
        if (target[0] == '\0') {
            continue;
        }
        if (++links > LINKS_MAX) {
            return -ELOOP;
        }
        if (snprintf(joined, sizeof(joined), "%s/%s", target, rest ? rest : "") >= PATH_MAX) {
            return -ENAMETOOLONG;
        }
        rest = memcpy(left, joined, strlen(joined) + 1);
        if (target[0] == '/') {
            real[0] = '\0';
        }
    }
    if (!real[0]) {
        memcpy(real, "/", 2);
    }
    return monitor_add(m, real, NULL);
}

static bool is_relevant(const struct monitor *m, const struct inotify_event *event)
{
    uint64_t name = event->len > 0 ? hash_name(event->name) : 0;
    for (size_t i = 0; i < count_watches(&m->watches); i++) {
        const struct watch *watch = (const struct watch *)m->watches.data + i;
        if (watch->wd == event->wd && (!name || !watch->name || watch->name == name)) {
            return true;
        }
    }
    return (event->mask & IN_Q_OVERFLOW) != 0;
}

static bool read_events(const struct monitor *m)
{
    _Alignas(struct inotify_event) char bytes[1 << 16];
    bool has_relevant = false;
    ssize_t len;
    do {
        len = read(m->inotify, bytes, sizeof(bytes));
        for (ssize_t at = 0; at < len && !has_relevant;) {
            const struct inotify_event *event = (const void *)(bytes + at);
            has_relevant = is_relevant(m, event);
            at += (ssize_t)(sizeof(*event) + event->len);
        }
    } while (len > (ssize_t)sizeof(bytes) / 2);
    return has_relevant;
}

/* Rereads the mount table, and returns true if a mount on a watched path has changed. If no zkfs
 * device is known yet, every change counts, because the paths may be unresolved and any new mount
 * may provide them. */
static bool has_relevant_mount_changed(struct monitor *m)
{
    char *before = m->table;
    m->table = read_mount_table();
    bool has_changed = m->device == 0 || !before || !m->table ||
                       mount_table_hash(before, &m->paths) != mount_table_hash(m->table, &m->paths);
    free(before);
    return has_changed;
}

/* Handles the results of a poll on the inotify descriptor (fds[0]) and the mount table (fds[1]).
 * Returns true if the caller should read its files again. */
static bool take_events(struct monitor *m, const struct pollfd fds[2])
{
    bool is_due = clock_boot_ms() >= m->again_ms;
    bool has_event = fds[0].revents && read_events(m);
    /* A replacement mount can have the same ids as the old mount, so that the table seems
     * unchanged. In that case the old watches have raised IN_UNMOUNT. */
    bool has_moved = fds[1].revents && (has_relevant_mount_changed(m) || has_event);
    if (has_moved) {
        m->device = 0;
        /* A new mount appears in the table before it can raise events, so check again shortly. */
        monitor_look_again(m);
    } else if (is_due) {
        m->again_ms = CTL_NEVER;
    }
    return has_event || has_moved || is_due;
}

void monitor_begin(struct monitor *m)
{
    struct pollfd fds[] = { { .fd = m->inotify, .events = POLLIN },
                            { .fd = m->mounts, .events = POLLPRI } };
    if (poll(fds, 2, 0) > 0) {
        take_events(m, fds); /* discard old events, since the caller is about to read everything */
    }
    buf_fini(&m->stale);
    m->stale = m->watches;
    buf_init(&m->watches);
    buf_reset(&m->paths);
}

bool monitor_wait(struct monitor *m, int held, int64_t deadline_ms)
{
    struct pollfd fds[] = { { .fd = m->inotify, .events = POLLIN },
                            { .fd = m->mounts, .events = POLLPRI },
                            { .fd = held } };
    signals_poll(fds, 3, signals_earlier(deadline_ms, m->again_ms));
    return take_events(m, fds) || fds[2].revents;
}
