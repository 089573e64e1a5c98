/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/publish/place.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "ctl/base/files.h"

enum { SYNC_TRIES = 5 };

/* Cuts the last name off an absolute path. Returns false for the root. */
static bool cut_name(char *path)
{
    char *slash = strrchr(path, '/');
    if (!slash || !path[1]) {
        return false;
    }
    slash[slash == path] = '\0';
    return true;
}

/* Unlike files_reach_leader, this waits for a mount that is reconnecting. A lost connection fails the request with EIO. */
static int sync_existing(const char *path)
{
    int err = -EIO;
    for (int i = 0; i < SYNC_TRIES && err == -EIO; i++) {
        err = getxattr(path, "user.zk.sync", NULL, 0) < 0 ? -errno : 0;
    }
    if (err == -ENODATA || err == -EOPNOTSUPP) {
        return files_check_mount(path); /* a mount of 0.2.0 lacks the attribute */
    }
    return files_name_outage(path, err);
}

int place_sync(const char *path)
{
    char *at = xstrdup(path);
    int err;
    do {
        err = sync_existing(at);
    } while ((err == -ENOENT || err == -ESTALE) && cut_name(at));
    free(at);
    return err;
}

/* Appends missing names to a path without links. Returns NULL if one is "..", which the kernel would not resolve either. */
static char *join_names(const char *dir, const char *names)
{
    struct buf path = BUF_EMPTY;
    buf_append_str(&path, dir);
    while (*(names += strspn(names, "/")) != '\0') {
        int len = (int)strcspn(names, "/");
        if (len == 2 && strncmp(names, "..", 2) == 0) {
            buf_fini(&path);
            return NULL;
        }
        if (len > 1 || names[0] != '.') {
            buf_printf(&path, "%s%.*s", path.len > 1 ? "/" : "", len, names);
        }
        names += len;
    }
    return buf_take_str(&path);
}

/* Whether this is the file of dir_data=. */
static bool has_znode_of_parent(const char *file, const char *znode)
{
    char above[PATH_MAX] = "";
    char *parent = files_parent(file);
    ssize_t len = getxattr(parent, "user.zk.path", above, sizeof(above) - 1);
    free(parent);
    return len > 0 && strcmp(above, znode) == 0;
}

static int resolve(struct place *p, const char *existing, const char *missing)
{
    struct stat st;
    char znode[PATH_MAX] = "";
    p->existing = realpath(existing, NULL);
    if (!p->existing || stat(p->existing, &st) != 0) {
        return -errno;
    }
    if (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode)) {
        return -EINVAL;
    }
    if (getxattr(p->existing, "user.zk.path", znode, sizeof(znode) - 1) < 0) {
        return -errno;
    }
    if (znode[0] != '/') {
        return -EMEDIUMTYPE;
    }
    p->device = st.st_dev;
    p->path = join_names(p->existing, missing);
    /* A missing file of dir_data= looks like a child, so an existing one gets the same name. */
    bool is_dir_data = S_ISREG(st.st_mode) && has_znode_of_parent(p->existing, znode);
    p->znode = join_names(znode, is_dir_data ? files_base_name(p->existing) : missing);
    return p->path ? 0 : -ENOENT;
}

int place_init(struct place *p, const char *path)
{
    struct stat st;
    char *at = xstrdup(path);
    *p = (struct place){ 0 };
    while (lstat(at, &st) != 0 && errno == ENOENT && cut_name(at)) {
    }
    int err = resolve(p, at, path + strlen(at));
    free(at);
    return err;
}

void place_fini(struct place *p)
{
    free(p->path);
    free(p->existing);
    free(p->znode);
}

void place_remove_new_directories(const struct place *p)
{
    if (!p->path) {
        return;
    }
    char *at = xstrdup(p->path);
    while (strlen(at) > strlen(p->existing) && (rmdir(at) == 0 || errno == ENOENT)) {
        cut_name(at);
    }
    free(at);
}
