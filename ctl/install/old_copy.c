/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/install/old_copy.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "common/buf.h"
#include "common/process.h"
#include "common/xalloc.h"
#include "ctl/base/files.h"

static FTS *open_walk(const char *path)
{
    char *roots[] = { xstrdup(path), NULL };
    FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    free(roots[0]);
    return walk;
}

static bool is_exposed(const FTSENT *e, const char *counterpart)
{
    const struct stat *old = e->fts_statp;
    struct stat st;
    if (e->fts_info == FTS_NS || e->fts_info == FTS_DNR) {
        return true;
    }
    mode_t access = S_ISDIR(old->st_mode) ? 0055 : 0044;
    return stat(counterpart, &st) == 0 && ((old->st_mode & ~st.st_mode & access) != 0 ||
                                           st.st_uid != old->st_uid || st.st_gid != old->st_gid);
}

bool old_copy_exposes(const char *path, const char *successor)
{
    FTS *walk = open_walk(path);
    if (!walk) {
        return true;
    }
    bool is_found = false;
    for (const FTSENT *e; !is_found && (e = fts_read(walk)) != NULL;) {
        char *counterpart = xasprintf("%s%s", successor, e->fts_path + strlen(path));
        is_found = is_exposed(e, counterpart);
        free(counterpart);
    }
    fts_close(walk);
    return is_found;
}

/* The inode numbers of the files in one copy of a directory. Paths cannot be compared instead,
 * because a process in a container sees the files under other paths. */
struct inodes {
    dev_t device;
    struct buf numbers; /* sorted array of uint64_t */
};

static int compare_numbers(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static void collect_inodes(const char *path, struct inodes *out)
{
    FTS *walk = open_walk(path);
    for (const FTSENT *e; walk && (e = fts_read(walk)) != NULL;) {
        if (e->fts_info == FTS_D || e->fts_info == FTS_F) {
            uint64_t number = e->fts_statp->st_ino;
            out->device = e->fts_level == 0 ? e->fts_statp->st_dev : out->device;
            buf_append(&out->numbers, &number, sizeof(number));
        }
    }
    if (walk) {
        fts_close(walk);
    }
}

/* Returns true if the link points to one of the inodes in the set. AT_STATX_DONT_SYNC avoids a
 * request to a network file system, which could hang. */
static bool leads_to(int parent, const char *link, const struct inodes *set)
{
    struct statx st;
    if (statx(parent, link, AT_STATX_DONT_SYNC, STATX_INO, &st) != 0 ||
        makedev(st.stx_dev_major, st.stx_dev_minor) != set->device) {
        return false;
    }
    uint64_t number = st.stx_ino;
    return bsearch(&number, set->numbers.data, set->numbers.len / sizeof(number), sizeof(number),
                   compare_numbers) != NULL;
}

static bool is_used_by(const char *pid, const struct inodes *set)
{
    /* Check only this many descriptors. A batch job has few, whereas a server may have a
     * million. */
    enum { DESCRIPTORS_MAX = 256 };
    char *path = xasprintf("/proc/%s/fd", pid);
    DIR *fds = opendir(path);
    free(path);
    if (!fds) {
        return false;
    }
    bool is_used = leads_to(dirfd(fds), "../cwd", set);
    const struct dirent *e;
    for (int i = 0; !is_used && i < DESCRIPTORS_MAX && (e = readdir(fds)) != NULL; i++) {
        is_used = leads_to(dirfd(fds), e->d_name, set);
    }
    closedir(fds);
    return is_used;
}

bool old_copy_is_in_use(const char *path)
{
    struct inodes set = { .numbers = BUF_EMPTY };
    collect_inodes(path, &set);
    DIR *proc = set.numbers.len > 0 ? opendir("/proc") : NULL;
    bool is_used = false;
    if (proc) {
        qsort(set.numbers.data, set.numbers.len / sizeof(uint64_t), sizeof(uint64_t),
              compare_numbers);
        for (const struct dirent *e; !is_used && (e = readdir(proc)) != NULL;) {
            is_used = isdigit((unsigned char)e->d_name[0]) && is_used_by(e->d_name, &set);
        }
        closedir(proc);
    }
    buf_fini(&set.numbers);
    return is_used;
}

/* ---- command lines --------------------------------------------------------------------------- */

struct search {
    const char *copy;
    const char *link;
    pid_t pid;
};

static bool has_file(const struct search *s, const char *below)
{
    struct stat st;
    char *file = xasprintf("%s/%s", s->copy, below);
    bool has = !strstr(below, "../") && lstat(file, &st) == 0 && S_ISREG(st.st_mode);
    free(file);
    return has;
}

/* Returns true if the first len bytes of `path`, as the process s->pid resolves them, are known to
 * name a different file than s->link does. */
static bool leads_elsewhere(const struct search *s, const char *path, int len)
{
    struct stat theirs;
    struct stat ours;
    char *whole =
        xasprintf("/proc/%d/%s%.*s", (int)s->pid, path[0] == '/' ? "root" : "cwd/", len, path);
    bool differs = stat(whole, &theirs) == 0 && stat(s->link, &ours) == 0 &&
                   (theirs.st_dev != ours.st_dev || theirs.st_ino != ours.st_ino);
    free(whole);
    return differs;
}

/* Returns true if `path` goes through the symbolic link s->link to a file of the copy. With
 * may_end_there, the path may also end at the link, because python and node can run a directory. */
static bool passes_link(const struct search *s, const char *path, bool may_end_there)
{
    const char *name = files_base_name(s->link);
    for (const char *at = path; (at = strstr(at, name)) != NULL; at++) {
        const char *rest = at + strlen(name);
        bool ends = rest[strspn(rest, "/")] == '\0';
        if ((at == path || at[-1] == '/') &&
            (ends ? may_end_there : rest[0] == '/' && has_file(s, rest)) &&
            !leads_elsewhere(s, path, (int)(rest - path))) {
            return true;
        }
    }
    return false;
}

/* Returns true if `path` is a symbolic link that points through s->link to a file of the copy.
 * Scripts are often started by such a link in /usr/local/bin. The lookup uses only cached names,
 * because a network file system could hang. */
static bool links_through(const struct search *s, const char *path)
{
    char text[PATH_MAX] = "";
    struct open_how how = { .flags = O_PATH | O_NOFOLLOW | O_CLOEXEC, .resolve = RESOLVE_CACHED };
    int fd = (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof(how));
    bool is_link = fd >= 0 && readlinkat(fd, "", text, sizeof(text) - 1) > 0;
    files_close(fd);
    return is_link && passes_link(s, text, false);
}

/* Returns true if this user may not read the process's working directory from /proc. That directory
 * could then be the old copy. */
static bool hides_working_directory(pid_t pid)
{
    char byte;
    char *path = xasprintf("/proc/%d/cwd", (int)pid);
    bool hides = readlink(path, &byte, 1) < 0 && errno == EACCES;
    free(path);
    return hides;
}

static bool is_named_by(const struct search *s)
{
    char line[PROCESS_LINE_BYTES] = "";
    (void)process_read(s->pid, "cmdline", line, sizeof(line) - 1);
    int index = 0;
    for (const char *word = line; *word; word += strlen(word) + 1, index++) {
        bool is_path = word[0] == '/' || (word[0] != '-' && !strchr(word, ' '));
        if (is_path && (passes_link(s, word, index == 1) ||
                        (word[0] == '/' ? links_through(s, word)
                                        : has_file(s, word) && hides_working_directory(s->pid)))) {
            return true;
        }
    }
    return false;
}

bool old_copy_is_named(const char *path, const char *link)
{
    DIR *proc = opendir("/proc");
    if (!proc) {
        return false;
    }
    bool is_named = false;
    for (const struct dirent *e; !is_named && (e = readdir(proc)) != NULL;) {
        const struct search s = { path, link, (pid_t)strtol(e->d_name, NULL, 10) };
        is_named = s.pid > 0 && s.pid != getpid() && is_named_by(&s);
    }
    closedir(proc);
    return is_named;
}
