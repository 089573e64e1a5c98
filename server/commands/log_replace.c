/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/log_replace.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "server/commands/new_file.h"

char *log_replace_aside_path(const char *path, int64_t zxid)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash ? slash + 1 : path;
    char *stem = xasprintf("%.*sdamaged-after-%" PRIx64, (int)(name - path), path, (uint64_t)zxid);
    char *aside = xasprintf("%s.%s", stem, name);
    for (int number = 2; access(aside, F_OK) == 0; number++) {
        free(aside);
        aside = xasprintf("%s-%d.%s", stem, number, name);
    }
    free(stem);
    return aside;
}

static bool fail(const char *path, int err)
{
    fflush(stdout);
    fprintf(stderr, "%s: %s\n", path,
            err == -EBUSY ? "in use by a server: stop it first" : strerror(-err));
    return false;
}

static bool put_in_place(const char *dir, const char *path, const char *new_path,
                         const char *kept_path)
{
    if (link(path, kept_path) < 0) {
        return fail(kept_path, -errno);
    }
    if (rename(new_path, path) < 0) {
        return fail(path, -errno);
    }
    int err = fsops_posix.fsync_dir(NULL, dir);
    return err == 0 || fail(dir, err);
}

bool log_replace(const char *path, const char *new_path, const char *kept_path)
{
    char *dir = path_dir(path);
    int lock = fsops_posix.lock_dir(NULL, dir);
    bool ok = lock < 0 ? fail(dir, lock) : put_in_place(dir, path, new_path, kept_path);
    if (lock >= 0) {
        fsops_posix.close(NULL, lock);
    }
    free(dir);
    if (!ok) {
        unlink(new_path);
    }
    return ok;
}
