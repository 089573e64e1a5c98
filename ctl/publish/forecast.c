/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/publish/forecast.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "ctl/base/files.h"
#include "ctl/core/audit_facts.h"
#include "ctl/core/dir_update.h"
#include "ctl/publish/file_access.h"

/* Returns the mount point of the mount that holds place->path. The caller frees the result. */
static char *find_mount_point(const struct place *place)
{
    struct stat st;
    char *top = xstrdup(place->existing);
    for (;;) {
        char *parent = files_parent(top);
        if (strcmp(parent, top) == 0 || stat(parent, &st) != 0 || st.st_dev != place->device) {
            free(parent);
            return top;
        }
        free(top);
        top = parent;
    }
}

bool forecast_has_private_acl(const struct place *place)
{
    char *top = find_mount_point(place);
    char *facts = xcalloc(1, XATTR_SIZE_MAX + 1);
    (void)getxattr(top, "user.zk.check", facts, XATTR_SIZE_MAX); /* a failure leaves no facts */
    char *option = audit_fact(facts, "acl");
    struct protection given = { .acl = xasprintf("%s\n", option) };
    for (char *comma; (comma = strchr(given.acl, ',')) != NULL;) {
        *comma = '\n';
    }
    bool is_private = option[0] && !protection_is_public(&given);
    free(given.acl);
    free(option);
    free(facts);
    free(top);
    return is_private;
}

mode_t forecast_apply_umask(mode_t mode)
{
    mode_t mask = umask(0);
    umask(mask);
    return mode & ~mask;
}

int forecast_init(struct forecast *f, const struct place *place)
{
    struct stat st;
    if (stat(place->existing, &st) != 0) {
        return -errno;
    }
    char *parent = files_parent(place->path);
    bool exists = strcmp(place->existing, place->path) == 0;
    *f = (struct forecast){ .stores_modes = place->stores_modes,
                            .above = file_access_find_readers(exists ? parent : place->existing,
                                                              place->device),
                            .parent = { .mode = st.st_mode, .group = st.st_gid } };
    if (!exists && strcmp(parent, place->existing) != 0) {
        struct protection made = { .mode = S_IFDIR | forecast_apply_umask(0777),
                                   .user = DIR_UPDATE_NO_USER };
        forecast_new_entry(f, &f->parent, &made);
        protection_narrow_readers(&f->above, &made);
        f->parent = made;
    }
    free(parent);
    return 0;
}

void forecast_new_entry(const struct forecast *f, const struct protection *parent,
                        struct protection *wanted)
{
    bool is_directory = S_ISDIR(wanted->mode);
    bool inherits = parent->mode & S_ISGID;
    if (!f->stores_modes) {
        /* Without -o posix, all entries show the same permissions, but no file is executable. */
        wanted->mode = (wanted->mode & S_IFMT) | (f->parent.mode & (is_directory ? 0777 : 0666));
        wanted->group = f->parent.group;
        return;
    }
    if (wanted->user == DIR_UPDATE_NO_USER) {
        wanted->group = inherits ? parent->group : getegid();
    }
    wanted->mode |= is_directory && inherits ? S_ISGID : 0;
}
