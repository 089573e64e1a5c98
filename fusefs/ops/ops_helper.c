/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/ops/ops_helper.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fusefs/cache/attr.h"
#include "fusefs/cache/handle.h"
#include "fusefs/events/event_helper.h"
#include "fusefs/events/helper_view.h"
#include "fusefs/events/notify.h"
#include "fusefs/fs.h"
#include "fusefs/ops/ops.h"

/* The helper's own directory and the file in it, EVENT_HELPER_DIR. There are no inodes of these numbers, nor will there
 * be. */
#define OWN_DIR_INO  HELPER_DIR_INO
#define OWN_FILE_INO (UINT64_MAX - 2)

/* The attributes of one of the two; false: it is none. */
static bool fill_own(const struct fusefs *fs, fuse_ino_t ino, struct stat *out)
{
    if (ino != OWN_DIR_INO && ino != OWN_FILE_INO) {
        return false;
    }
    *out = (struct stat){ .st_ino = ino,
                          .st_mode = ino == OWN_DIR_INO ? S_IFDIR | 0777 : S_IFREG | 0666,
                          .st_nlink = 1,
                          .st_uid = (uid_t)fs->options.uid,
                          .st_gid = (gid_t)fs->options.gid };
    return true;
}

static fuse_ino_t find_own(fuse_ino_t parent, const char *name)
{
    bool is_dir = parent == FUSE_ROOT_ID && strcmp(name, EVENT_HELPER_DIR) == 0;
    bool is_file = parent == OWN_DIR_INO && strcmp(name, EVENT_HELPER_FILE) == 0;
    return is_dir ? OWN_DIR_INO : is_file ? OWN_FILE_INO : 0;
}

/* The node that the event is of; NULL: none, or another name is meant. The lock is held. */
static struct inode *find_node(const struct fusefs *fs, fuse_ino_t parent, const char *name)
{
    const struct helper_path *path = &fs->view.node;
    bool is_meant = parent == OWN_DIR_INO && strcmp(name, EVENT_HELPER_NODE) == 0;
    return is_meant && path->count > 0 ? path->chain[path->count - 1] : NULL;
}

void ops_helper_lookup(struct fusefs *fs, fuse_req_t req, fuse_ino_t parent, const char *name)
{
    struct fuse_entry_param own = { .ino = find_own(parent, name), .generation = 1 };
    if (fill_own(fs, own.ino, &own.attr)) {
        fuse_reply_entry(req,
                         &own); /* not kept: under the file's new name the znode is to be found */
        return;
    }
    struct fuse_entry_param e;
    bool is_last = false;
    fs_lock(fs);
    struct inode *node = find_node(fs, parent, name);
    struct inode *inode = node ? node : helper_view_find(fs, parent, name, &is_last);
    bool is_absent = !inode || (is_last && fs->view.creates);
    if (!is_absent) {
        attr_fill_entry(fs, inode, &e);
        e.entry_timeout = inode->dead || node ? 0 : e.entry_timeout;
    }
    fs_unlock(fs);
    if (is_absent) {
        fuse_reply_err(req, ENOENT);
    } else {
        ops_reply_entry(fs, req, &e);
    }
}

void ops_helper_create(struct fusefs *fs, fuse_req_t req, fuse_ino_t parent, const char *name,
                       struct fuse_file_info *fi)
{
    struct fuse_entry_param e;
    bool is_last = false;
    fs_lock(fs);
    struct inode *inode = helper_view_find(fs, parent, name, &is_last);
    bool is_meant = inode && is_last && fs->view.creates;
    bool is_ours = is_meant && !inode->dead;
    if (is_meant && !is_ours) {
        inode->create_skipped = true; /* deleted since, and here that has had its event */
    }
    if (is_ours) {
        attr_fill_entry(fs, inode, &e);
        if (handle_keeps_size(inode)) {
            /* The kernel takes this one over whatever it has heard since: it is to stay as its reader needs it. */
            attr_fill(fs, inode, handle_find(inode, handle_is_behind), &e.attr);
        }
        fs->view.creates = false;
    }
    fs_unlock(fs);
    if (!is_ours) {
        fuse_reply_err(req, EEXIST);
        return;
    }
    if (fi) {
        fi->fh = HANDLE_HELPER_FH;
        fi->keep_cache = 1;
        fi->noflush = 1;
    }
    ops_entry_sent(fs, &e, fi ? fuse_reply_create(req, &e, fi) : fuse_reply_entry(req, &e));
}

void ops_helper_delete(struct fusefs *fs, fuse_req_t req, fuse_ino_t parent, const char *name)
{
    bool is_last = false;
    fs_lock(fs);
    const struct inode *gone = helper_view_find(fs, parent, name, &is_last);
    if (gone && is_last) {
        notify_deleting_locked(fs, gone);
    }
    fs_unlock(fs);
    fuse_reply_err(req, 0);
}

void ops_helper_rename(struct fusefs *fs, fuse_req_t req, fuse_ino_t new_parent,
                       const char *new_name)
{
    bool is_last = false;
    fs_lock(fs);
    struct inode *inode = helper_view_find(fs, new_parent, new_name, &is_last);
    bool is_meant = inode && is_last;
    if (is_meant && fs->view.creates && inode->dead) {
        inode->create_skipped = true; /* deleted since, and here that has had its event */
        is_meant = false;
    } else if (is_meant) {
        fs->view.creates = false;
    }
    fs_unlock(fs);
    fuse_reply_err(req, is_meant ? 0 : ENOENT);
}

/* Mode bits that only the helper is shown. An ordinary user's kernel refuses an open for write
 * by the mode it has, but asks once more before it does so; everybody else asks again, since the
 * answer is not kept. */
static void allow_helper(const struct fusefs *fs, struct stat *attr, double *timeout)
{
    const mode_t writable = S_IWUSR | S_IWGRP | S_IWOTH;
    bool is_checked = fs->options.default_permissions || fs->options.allow_other;
    if (is_checked && geteuid() != 0 && (attr->st_mode & writable) != writable) {
        attr->st_mode |= writable;
        *timeout = 0;
    }
}

/* is_set: the kernel takes the answer over whatever it has heard since, so it has to have the size of who still reads an
 * older version. */
static void reply_attr(struct fusefs *fs, fuse_req_t req, fuse_ino_t ino, bool is_set)
{
    struct stat attr;
    if (fill_own(fs, ino, &attr)) {
        fuse_reply_attr(req, &attr, 0);
        return;
    }
    double timeout = 0;
    bool keeps_size = false;
    fs_lock(fs);
    struct inode *inode = inode_find(&fs->cache.table, ino);
    if (inode) {
        keeps_size = !is_set && handle_keeps_size(inode);
        attr_fill(fs, inode, is_set ? handle_find(inode, handle_is_behind) : NULL, &attr);
        timeout = attr_timeout(inode);
        allow_helper(fs, &attr, &timeout);
    }
    fs_unlock(fs);
    if (keeps_size) {
        notify_drop_attr(fs, ino);
    }
    if (inode) {
        fuse_reply_attr(req, &attr, timeout);
    } else {
        fuse_reply_err(req, ESTALE);
    }
}

void ops_helper_getattr(struct fusefs *fs, fuse_req_t req, fuse_ino_t ino)
{
    reply_attr(fs, req, ino, false);
}

void ops_helper_setattr(struct fusefs *fs, fuse_req_t req, fuse_ino_t ino)
{
    reply_attr(fs, req, ino, true);
}

void ops_helper_open(fuse_req_t req, struct fuse_file_info *fi)
{
    fi->fh = HANDLE_HELPER_FH;
    fi->keep_cache = 1;
    fi->noflush = 1;
    fuse_reply_open(req, fi);
}
