/* SPDX-License-Identifier: Apache-2.0 */
/* What the daemon tells the kernel of its own accord: the linker gives it these functions for libfuse's (--wrap). As in the
 * kernel, a notice of a name waits for the directory's lock, and one of pages for who reads them. */
#include <errno.h>
#include <fuse3/fuse_lowlevel.h>
#include <string.h>
#include <sys/inotify.h>

#include <fuse_lowlevel.h>

#include "fusefs/core/core.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/runtime/runtime.h"
#include "tests/simfs/inotify_model.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/vnode.h"

int __wrap_fuse_lowlevel_notify_inval_inode(struct fuse_session *se, fuse_ino_t ino, off_t off,
                                            off_t len);
int __wrap_fuse_lowlevel_notify_inval_entry(struct fuse_session *se, fuse_ino_t parent,
                                            const char *name, size_t len);
int __wrap_fuse_lowlevel_notify_delete(struct fuse_session *se, fuse_ino_t parent, fuse_ino_t child,
                                       const char *name, size_t len);
int __wrap_fuse_lowlevel_notify_store(struct fuse_session *se, fuse_ino_t ino, off_t offset,
                                      struct fuse_bufvec *bytes, enum fuse_buf_copy_flags flags);
int __wrap_fuse_lowlevel_notify_poll(struct fuse_pollhandle *ph);

/* Begins the system call, unless it returns NULL. */
static struct vnode *find(const struct fuse_session *se, fuse_ino_t ino)
{
    struct vnode *v = vnode_find(process_current()->machine, ino);
    (void)se;
    if (!v) {
        return NULL;
    }
    fiber_begin_system_call();
    return vnode_ref(v);
}

static int end_call(struct vnode *take, int rc)
{
    vnode_unref(take);
    fiber_end_if_killed();
    return rc;
}

static bool is_reread_queued(const struct vnode *v)
{
    if (!v->machine->is_serving) {
        return false;
    }
    const struct inode *inode = inode_find(&v->machine->fs->core->cache.table, v->nodeid);
    return inode && inode->due;
}

int __wrap_fuse_lowlevel_notify_inval_inode(struct fuse_session *se, fuse_ino_t ino, off_t off,
                                            off_t len)
{
    (void)len;
    struct vnode *v = find(se, ino);
    if (!v) {
        return -ENOENT;
    }
    timeline_note("notice    inode %llu%s", (unsigned long long)ino, off < 0 ? "" : ", pages");
    v->attr_version = ++v->machine->attr_version;
    vnode_doubt(v);
    if (off < 0 && v->reading > 0 && is_reread_queued(v)) {
        v->has_met_reread = true;
    }
    while (off >= 0 && v->reading > 0) {
        fiber_wait(&v->pages_read, -1);
    }
    if (off >= 0) {
        vnode_drop_pages(v);
    }
    return end_call(v, 0);
}

int __wrap_fuse_lowlevel_notify_inval_entry(struct fuse_session *se, fuse_ino_t parent,
                                            const char *name, size_t len)
{
    struct vnode *dir = find(se, parent);
    if (!dir) {
        return -ENOENT;
    }
    timeline_note("notice    name %s in %llu", name, (unsigned long long)parent);
    if (strlen(name) != len) {
        timeline_fail("a notice of %s with the wrong length", name);
    }
    vnode_lock(dir, false);
    vnode_doubt(dir);
    int rc = name_find(dir, name) ? 0 : -ENOENT;
    name_drop(dir, name);
    vnode_unlock(dir, false);
    return end_call(dir, rc);
}

int __wrap_fuse_lowlevel_notify_delete(struct fuse_session *se, fuse_ino_t parent, fuse_ino_t child,
                                       const char *name, size_t len)
{
    (void)len;
    struct vnode *dir = find(se, parent);
    if (!dir) {
        return -ENOENT;
    }
    vnode_lock(dir, false);
    const struct name *n = name_find(dir, name);
    int rc = n && n->vnode && n->vnode->nodeid == child ? 0 : -ENOENT;
    if (rc == 0) {
        inotify_tell(n->vnode, IN_DELETE_SELF, NULL);
        name_drop(dir, name);
    }
    vnode_doubt(dir);
    vnode_unlock(dir, false);
    return end_call(dir, rc);
}

/* Of one byte. It raises the size first, and then waits for the page. */
int __wrap_fuse_lowlevel_notify_store(struct fuse_session *se, fuse_ino_t ino, off_t offset,
                                      struct fuse_bufvec *bytes, enum fuse_buf_copy_flags flags)
{
    (void)flags;
    struct vnode *v = find(se, ino);
    if (!v) {
        return -ENOENT;
    }
    timeline_note("notice    inode %llu, byte %lld", (unsigned long long)ino, (long long)offset);
    if (offset >= v->size) {
        v->attr_version = ++v->machine->attr_version;
        v->size = offset + 1;
        vnode_doubt(v);
    }
    while (v->reading > 0) {
        fiber_wait(&v->pages_read, -1);
    }
    if (offset / PAGE_BYTES < PAGES_MAX) {
        v->pages[offset / PAGE_BYTES][offset % PAGE_BYTES] = *(const char *)bytes->buf[0].mem;
    }
    return end_call(v, 0);
}

int __wrap_fuse_lowlevel_notify_poll(struct fuse_pollhandle *ph)
{
    (void)ph;
    return 0;
}
