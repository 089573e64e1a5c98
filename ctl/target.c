/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/target.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "ctl/files.h"

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

static char *sibling(const char *path, const char *role)
{
    const char *name = base_name(path);
    return xasprintf("%.*s.zkfsctl-%s.%s", (int)(name - path), path, role, name);
}

static bool exists(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0;
}

static bool links_to(const char *path, const char *prefix)
{
    char text[PATH_MAX] = "";
    return readlink(path, text, sizeof(text) - 1) > 0 && strncmp(text, prefix, strlen(prefix)) == 0;
}

void target_init(struct target *t, const char *path)
{
    char *real = links_to(path, ".zkfsctl-") ? NULL : realpath(path, NULL);
    *t = (struct target){ .path = real ? real : xstrdup(path) };
    t->candidate = sibling(t->path, "new");
    t->previous = sibling(t->path, "old");
    t->unverified = sibling(t->path, "unverified");
    t->source = sibling(t->path, "source");
    t->versions[0] = sibling(t->path, "a");
    t->versions[1] = sibling(t->path, "b");
}

void target_fini(struct target *t)
{
    free(t->path);
    free(t->candidate);
    free(t->previous);
    free(t->unverified);
    free(t->source);
    free(t->versions[0]);
    free(t->versions[1]);
}

bool target_exists(const struct target *t)
{
    return exists(t->path);
}

bool target_has(const struct target *t, const struct content *c)
{
    struct content installed;
    bool has = content_read(&installed, t->path) == 0 && content_equals(&installed, c) &&
               !content_is_wider(&installed, c);
    content_free(&installed);
    return has && !exists(t->unverified);
}

bool target_is_interrupted(const struct target *t)
{
    return exists(t->previous);
}

static int check_kind(const struct target *t, bool is_directory)
{
    struct stat st;
    if (stat(t->path, &st) != 0) {
        return errno == ENOENT ? 0 : -errno;
    }
    if (!is_directory && !S_ISREG(st.st_mode)) {
        return S_ISDIR(st.st_mode) ? -EISDIR : -EINVAL;
    }
    return is_directory && !S_ISDIR(st.st_mode) ? -ENOTDIR : 0;
}

int target_stage(struct target *t, const struct content *c)
{
    int err = check_kind(t, content_is_directory(c));
    if (err) {
        return err;
    }
    content_remove(t->candidate);
    t->staged = t->candidate;
    if (content_is_directory(c)) {
        t->staged = t->versions[links_to(t->path, base_name(t->versions[0]))];
        content_remove(t->staged);
        if (symlink(base_name(t->staged), t->candidate) != 0) {
            return -errno;
        }
    }
    err = content_write(c, t->staged, t->path);
    /* An empty directory, made to choose the mode and the owner, gives way to the link. */
    if (!err && content_is_directory(c) && rmdir(t->path) != 0 && errno != ENOENT &&
        errno != ENOTDIR) {
        err = -errno;
    }
    return err;
}

void target_unstage(struct target *t)
{
    if (t->staged) {
        content_remove(t->staged);
        content_remove(t->candidate);
        t->staged = NULL;
    }
}

int target_install(struct target *t)
{
    int marker = open(t->unverified, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (marker < 0) {
        return -errno;
    }
    close(marker);
    /* After a rollback that failed, the earlier link is still the last good file. */
    if (link(t->path, t->previous) != 0 && errno != ENOENT && errno != EEXIST) {
        return -errno;
    }
    if (rename(t->candidate, t->path) != 0) {
        int err = -errno;
        unlink(t->previous);
        return err;
    }
    t->staged = NULL;
    return 0;
}

int target_restore(const struct target *t)
{
    if (rename(t->previous, t->path) != 0) {
        return -errno;
    }
    unlink(t->previous); /* rename keeps both names of one file */
    return 0;
}

void target_confirm(const struct target *t)
{
    unlink(t->previous);
    unlink(t->unverified);
}
