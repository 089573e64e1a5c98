/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_VNODE_H
#define TESTS_SIMFS_VNODE_H

/*
 * What the kernel keeps of a FUSE file system, as Linux 6.1 does: inodes with their attributes and pages, and the names in
 * directories. What the daemon has answered is believed until its time is over, or a notice says otherwise; an answer that
 * was under way when a notice came is not kept (attr_version).
 */
#include <linux/fuse.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/list.h"
#include "tests/simfs/fiber.h"

enum { PAGE_BYTES = 4096, PAGES_MAX = 16, NAME_BYTES = 64 };

struct machine;

struct vnode {
    struct list link; /* in machine->vnodes */
    struct machine *machine;
    uint64_t nodeid;
    uint64_t nlookup; /* what FORGET gives back */
    int refs;         /* names, open files, watches, and who works with it */
    struct fuse_attr attr;
    int64_t attr_until_us;
    uint64_t attr_version;
    int64_t size; /* the kernel's own idea, which the last answer or write has formed */
    bool has_page[PAGES_MAX];
    char (*pages)[PAGE_BYTES]; /* owned; PAGES_MAX of them */
    int reading; /* reads under way for its pages, which stay as long */
    struct waiters pages_read;
    /* For the checker: a notice of its attributes has overlapped such a read while the daemon had its reread queued. */
    bool has_met_reread;
    struct list names; /* struct name, of a directory */
    int readers;       /* of the directory's lock */
    bool is_locked;
    struct waiters unlocked;
    struct list watches; /* struct watch, see inotify_model.h */
};

struct name {
    struct list link;
    char text[NAME_BYTES];
    struct vnode *vnode; /* referenced; NULL: there is none of that name */
    int64_t until_us;
};

struct vnode *vnode_ref(struct vnode *v);
/* The last one forgets the inode. */
void vnode_unref(struct vnode *v);
struct vnode *vnode_find(struct machine *m, uint64_t nodeid);
/* What a LOOKUP or the like has answered, with a reference; attr_version as it was before it was asked, 0: what it says of
 * the inode counts whatever was heard since. */
struct vnode *vnode_take(struct machine *m, const struct fuse_entry_out *entry, uint64_t attr_version);

void vnode_learn(struct vnode *v, const struct fuse_attr *attr, uint64_t valid_s, uint32_t valid_ns,
                 uint64_t attr_version);
/* The answer to a SETATTR, which counts whatever was heard since. */
void vnode_take_over(struct vnode *v, const struct fuse_attr_out *out);
/* The next who wants its attributes asks. */
void vnode_doubt(struct vnode *v);
bool vnode_is_dir(const struct vnode *v);
void vnode_drop_pages(struct vnode *v);
/* The pages' size has changed: what lies behind is no more. */
void vnode_set_size(struct vnode *v, int64_t size);
/* Asks for the attributes if they are not valid any more. fh: NULL, or by which descriptor. *seen is what stat(2) reports: the
 * reply, even if that is too old to be cached. 0 or -errno. */
int vnode_update(struct vnode *v, const uint64_t *fh, struct fuse_attr *seen);
/* The check of default_permissions, which only mounts with the option posix have. wanted: R_OK, W_OK and X_OK bits. 0 or
 * -errno. */
int vnode_permit(struct vnode *v, unsigned wanted);

/* A directory's lock: many may look names up in it at a time, one may change them. */
void vnode_lock(struct vnode *dir, bool is_shared);
void vnode_unlock(struct vnode *dir, bool is_shared);

struct name *name_find(struct vnode *dir, const char *text);
/* vnode NULL: it is absent. Replaces what was known. */
void name_put(struct vnode *dir, const char *text, struct vnode *vnode, int64_t until_us);
void name_drop(struct vnode *dir, const char *text);
/* Drops all names in the directory. */
void vnode_drop_names(struct vnode *dir);
/* Drops names of files that nobody uses otherwise, some of them. */
void vnode_shrink(struct machine *m);

/* When something ends that is valid for so long from now on. */
int64_t valid_until(uint64_t s, uint32_t ns);

enum {
    LOOK_ANEW = 1,   /* what is known does not count */
    LOOK_LOCKED = 2, /* the caller has the directory's lock */
};

/* The inode of a name, with a reference. 0 or -errno. */
int vnode_look_up(struct vnode *dir, const char *text, unsigned flags, struct vnode **out);
/* The same along a path that begins at the root; without the last name, which is in *last, if that is not NULL. */
int vnode_walk(struct machine *m, const char *path, const char **last, struct vnode **out);

#endif
