/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/publish/old_copies.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "ctl/base/mount.h"
#include "ctl/base/say.h"
#include "ctl/publish/dir_store.h"
#include "ctl/publish/file_access.h"
#include "ctl/publish/store.h"

struct pass {
    const struct history *h;
    bool reads_acls;
    struct dir_value live; /* the permissions of the published file, or of a directory's entries */
    struct readers above;  /* the users who can reach the published file or directory */
    bool may_change;       /* false while the pass only looks for an exposed copy */
    bool has_exposed;
};

/* Reads the permissions of a file, or of a directory's entries. Only an outage is an error, because
 * a copy may have been deleted, or be private to another publisher. */
static int read_permissions(const struct pass *p, const char *path, bool is_directory,
                            struct dir_value *out)
{
    int err = 0;
    if (is_directory) {
        char *culprit;
        err = dir_store_read(path, DIR_STORE_NAMES, out, &culprit);
        free(culprit);
        err = !err && p->reads_acls ? dir_store_read_all_acls(path, out) : err;
    } else if ((err = file_access_read(path, &dir_value_add(out, "", false)->protection)) != 0) {
        dir_value_clear(out);
    }
    return mount_is_outage(err) ? store_report("read", path, err) : 0;
}

/* The copies that root has saved keep the group root when the file is given to a service's group,
 * which is no mistake. */
static bool has_more_users(const struct pass *p, const char *path, struct readers limit)
{
    struct readers has = file_access_find_readers(path, p->h->file->device);
    return protection_has_more_readers(has, limit) &&
           !(has.kind == READERS_GROUP && limit.kind == READERS_GROUP && has.group == 0);
}

/* A public copy gets the published file's group, so that its members can still use the copy. */
static int restrict_mode(const struct pass *p, const char *path, const struct protection *copy,
                         struct readers limit)
{
    bool is_public = file_access_find_readers(path, p->h->file->device).kind == READERS_ALL;
    bool has_group = is_public && limit.kind == READERS_GROUP &&
                     limit.group != READERS_SEVERAL_GROUPS &&
                     (copy->group == limit.group || chown(path, (uid_t)-1, limit.group) == 0);
    if (chmod(path, copy->mode & (has_group ? 02770 : 02700)) != 0) {
        return -errno;
    }
    return has_more_users(p, path, limit) ? -EPERM : 0;
}

/* The ACL is read again, because it holds the mode that may just have changed. */
static int restrict_acl(const char *path, const struct protection *limit)
{
    struct protection copy;
    int err = file_access_read(path, &copy);
    char *acl = err ? NULL : protection_restrict_acl(&copy, limit);
    if (!err && !acl) {
        err = -EACCES;
    } else if (!err && setxattr(path, "user.zk.acl", acl, strlen(acl), 0) != 0) {
        err = -errno;
    }
    free(acl);
    free(copy.acl);
    return err;
}

static int restrict_entry(struct pass *p, const char *path, const struct protection *copy,
                          const struct dir_entry *model)
{
    const struct protection *live = &model->protection;
    struct readers limit = dir_value_find_readers(&p->live, model, p->above);
    bool has_wider_mode = has_more_users(p, path, limit);
    bool has_wider_acl = copy->acl && live->acl && protection_acl_is_wider(copy, live);
    p->has_exposed = p->has_exposed || has_wider_mode || has_wider_acl;
    int err = p->may_change && has_wider_mode ? restrict_mode(p, path, copy, limit) : 0;
    if (!err && p->may_change && has_wider_acl) {
        err = restrict_acl(path, live);
    }
    if (store_report("restrict", path, err) && !mount_is_outage(err)) {
        say("%s has readers whom %s%s keeps out; restrict it in the same way, or delete it", path,
            p->h->file->path, model->path);
    }
    return err;
}

/* Restricts the saved value with this number, or the log if the number is 0. */
static int restrict_copy(struct pass *p, int64_t number)
{
    struct dir_value copy = { 0 };
    char *top = number ? history_path_of_copy(p->h, number) : xstrdup(p->h->log);
    int err = read_permissions(p, top, number && p->h->directory, &copy);
    for (size_t i = 0; i < copy.count && !err; i++) {
        const struct dir_entry *e = &copy.entries[i];
        const struct dir_entry *model = number ? dir_value_find(&p->live, e) : p->live.entries;
        char *path = xasprintf("%s%s", top, e->path);
        err = model ? restrict_entry(p, path, &e->protection, model) : 0;
        free(path);
    }
    free(top);
    dir_value_clear(&copy);
    return err;
}

static int restrict_ends(struct pass *p, int64_t oldest, int64_t newest)
{
    int err = restrict_copy(p, newest);
    return err || oldest == newest ? err : restrict_copy(p, oldest);
}

/* The oldest and the newest copy come last, so that the next command continues after a failure. */
static int restrict_all(struct pass *p, const struct history_entry *oldest,
                        const struct history_entry *newest)
{
    p->may_change = true;
    int err = restrict_copy(p, 0);
    for (const struct history_entry *e = oldest + 1; e < newest && !err; e++) {
        err = restrict_copy(p, e->number);
    }
    err = err ? err : restrict_ends(p, oldest->number, newest->number);
    if (!err) {
        say("restricted the saved values in %s to the readers of %s", p->h->dir, p->h->file->path);
    }
    return err;
}

int old_copies_restrict(const struct history *h, const struct history_log *log, bool reads_acls)
{
    const struct history_entry *newest = history_log_find_recent(log, 0);
    const struct history_entry *oldest =
        history_log_find_recent(log, history_log_get_keep(log) - 1);
    if (!newest) {
        return 0;
    }
    oldest = oldest ? oldest : log->entries;
    struct pass p = { .h = h, .reads_acls = reads_acls };
    int err = read_permissions(&p, h->file->path, h->directory != NULL, &p.live);
    p.above = file_access_find_readers(h->file->path, h->file->device);
    if (!err && p.live.count > 0) {
        err = restrict_ends(&p, oldest->number, newest->number);
    }
    if (!err && p.has_exposed) {
        err = restrict_all(&p, oldest, newest);
    }
    dir_value_clear(&p.live);
    return err;
}
