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
#include "ctl/base/mount.h"

enum { SYNC_TRIES = 5 };

/* Removes the last component from an absolute path. Returns false if the path is the root. */
static bool cut_name(char *path)
{
    char *slash = strrchr(path, '/');
    if (!slash || !path[1]) {
        return false;
    }
    slash[slash == path] = '\0';
    return true;
}

/* Syncs the mount that contains an existing path. Unlike mount_reach_leader, this function waits
 * for a mount that is reconnecting. It retries after EIO, which is how the request fails if the
 * connection is lost. */
static int sync_existing(const char *path)
{
    int err = -EIO;
    for (int i = 0; i < SYNC_TRIES && err == -EIO; i++) {
        err = getxattr(path, "user.zk.sync", NULL, 0) < 0 ? -errno : 0;
    }
    if (err == -ENODATA || err == -EOPNOTSUPP) {
        return mount_check(path); /* other file systems lack the attribute */
    }
    return mount_name_outage(path, err);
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

/* Appends the components in `names`, which do not exist yet, to the resolved path `dir`. Returns
 * the new path, or NULL if a component is "..", which the kernel could not resolve either. */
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

/* Returns true if the file has the same znode as its parent directory. That is the case for the
 * file through which the option dir_data= shows a directory's data. */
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
    int64_t stores_modes = 0;
    int err = mount_read_number(p->existing, "storesModes", &stores_modes);
    if (err) {
        return err;
    }
    p->stores_modes = stores_modes != 0;
    p->device = st.st_dev;
    p->path = join_names(p->existing, missing);
    /* The option dir_data= shows a directory's data as a file. While that file is missing, it looks
     * like an ordinary child. It is therefore named like a child when it exists too. */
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
