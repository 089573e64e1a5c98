/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/vnode.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "tests/simfs/device.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"

int64_t valid_until(uint64_t s, uint32_t ns)
{
    enum { FOREVER_S = 1000000 };
    return s > FOREVER_S ? INT64_MAX : timeline_now_us() + (int64_t)s * 1000000 + ns / 1000;
}

/* ---- inodes ------------------------------------------------------------------------------------------------------------ */

struct vnode *vnode_ref(struct vnode *v)
{
    v->refs++;
    return v;
}

void vnode_unref(struct vnode *v)
{
    if (--v->refs > 0) {
        return;
    }
    vnode_drop_names(v);
    const struct fuse_forget_in in = { .nlookup = v->nlookup };
    if (v->nlookup > 0) {
        device_tell(v->machine, FUSE_FORGET, v->nodeid, &in, sizeof(in));
    }
    list_remove(&v->link);
    free(v->pages);
    free(v);
}

struct vnode *vnode_find(struct machine *m, uint64_t nodeid)
{
    list_for_each (l, &m->vnodes) {
        struct vnode *v = list_entry(l, struct vnode, link);
        if (v->nodeid == nodeid) {
            return v;
        }
    }
    return NULL;
}

struct vnode *vnode_take(struct machine *m, const struct fuse_entry_out *entry,
                         uint64_t attr_version)
{
    struct vnode *v = vnode_find(m, entry->nodeid);
    if (!v) {
        v = xcalloc(1, sizeof(*v));
        v->pages = xmalloc(PAGES_MAX * sizeof(*v->pages));
        v->machine = m;
        v->nodeid = entry->nodeid;
        list_init(&v->names);
        list_init(&v->watches);
        waiters_init(&v->pages_read);
        waiters_init(&v->unlocked);
        list_push_back(&m->vnodes, &v->link);
        attr_version = 0; /* nothing is known that could be newer */
    }
    v->nlookup++;
    vnode_learn(v, &entry->attr, entry->attr_valid, entry->attr_valid_nsec, attr_version);
    return vnode_ref(v);
}

bool vnode_is_dir(const struct vnode *v)
{
    return S_ISDIR(v->attr.mode);
}

/* ---- attributes and pages --------------------------------------------------------------------------------------------------- */

void vnode_drop_pages(struct vnode *v)
{
    memset(v->has_page, 0, sizeof(v->has_page));
}

void vnode_set_size(struct vnode *v, int64_t size)
{
    for (int64_t i = 0; i < PAGES_MAX; i++) {
        int64_t begin = i * PAGE_BYTES;
        if (size < begin + PAGE_BYTES && v->has_page[i]) {
            int64_t kept = size > begin ? size - begin : 0;
            memset(v->pages[i] + kept, 0, (size_t)(PAGE_BYTES - kept));
        }
    }
    v->size = size;
}

void vnode_learn(struct vnode *v, const struct fuse_attr *attr, uint64_t valid_s, uint32_t valid_ns,
                 uint64_t attr_version)
{
    if (v->attr.mode && ((v->attr.mode ^ attr->mode) & S_IFMT)) {
        timeline_fail("inode %llu changes its type", (unsigned long long)v->nodeid);
    }
    if (attr_version != 0 && v->attr_version > attr_version) {
        return;
    }
    bool has_changed = v->attr.mtime != attr->mtime || v->attr.mtimensec != attr->mtimensec ||
                       v->size != (int64_t)attr->size;
    if (v->size != (int64_t)attr->size && !S_ISDIR(attr->mode)) {
        timeline_note("%5u       hears that inode %llu has %llu bytes", process_current()->pid,
                      (unsigned long long)v->nodeid, (unsigned long long)attr->size);
    }
    v->attr_version = ++v->machine->attr_version;
    v->attr = *attr;
    v->attr_until_us = valid_until(valid_s, valid_ns);
    if (!vnode_is_dir(v)) {
        vnode_set_size(v, (int64_t)attr->size);
        if (has_changed && v->reading == 0) {
            vnode_drop_pages(v);
        }
    }
}

void vnode_take_over(struct vnode *v, const struct fuse_attr_out *out)
{
    bool has_new_size = v->size != (int64_t)out->attr.size && !vnode_is_dir(v);
    v->attr_version = ++v->machine->attr_version;
    v->attr = out->attr;
    v->attr_until_us = valid_until(out->attr_valid, out->attr_valid_nsec);
    if (has_new_size) {
        vnode_set_size(v, (int64_t)out->attr.size);
        while (v->reading > 0) {
            fiber_wait(&v->pages_read, -1);
        }
        vnode_drop_pages(v);
    }
}

void vnode_doubt(struct vnode *v)
{
    v->attr_until_us = 0;
}

int vnode_update(struct vnode *v, const uint64_t *fh, struct fuse_attr *seen)
{
    if (timeline_now_us() < v->attr_until_us) {
        *seen = v->attr;
        seen->size = (uint64_t)v->size;
        return 0;
    }
    struct fuse_getattr_in in = { .getattr_flags = fh ? FUSE_GETATTR_FH : 0, .fh = fh ? *fh : 0 };
    struct fuse_attr_out out;
    uint64_t attr_version = v->machine->attr_version;
    int rc = device_ask(v->machine, FUSE_GETATTR, v->nodeid, &in, sizeof(in), NULL, NULL, &out,
                        sizeof(out));
    if (rc < 0) {
        return rc;
    }
    *seen = out.attr;
    vnode_learn(v, &out.attr, out.attr_valid, out.attr_valid_nsec, attr_version);
    return 0;
}

static bool is_granted(const struct vnode *v, unsigned wanted)
{
    uid_t uid = process_current()->uid;
    unsigned granted = v->attr.uid == uid ? v->attr.mode >> 6 : v->attr.mode;
    return uid == 0 || (granted & wanted) == wanted;
}

/* As in Linux, the inode's attributes decide, even if a newer reply was discarded. Cached ones are fetched again before they
 * refuse. */
int vnode_permit(struct vnode *v, unsigned wanted)
{
    if (!v->machine->has_posix) {
        return 0;
    }
    if (timeline_now_us() < v->attr_until_us && is_granted(v, wanted)) {
        return 0;
    }
    struct fuse_attr seen;
    vnode_doubt(v);
    int rc = vnode_update(v, NULL, &seen);
    return rc ? rc : is_granted(v, wanted) ? 0 : -EACCES;
}

/* ---- a directory's lock --------------------------------------------------------------------------------------------------------- */

void vnode_lock(struct vnode *dir, bool is_shared)
{
    while (dir->is_locked || (!is_shared && dir->readers > 0)) {
        fiber_wait(&dir->unlocked, -1);
    }
    dir->readers += is_shared;
    dir->is_locked = !is_shared;
}

void vnode_unlock(struct vnode *dir, bool is_shared)
{
    dir->readers -= is_shared;
    dir->is_locked = false;
    fiber_wake_all(&dir->unlocked);
}

/* ---- names ------------------------------------------------------------------------------------------------------------------------ */

struct name *name_find(struct vnode *dir, const char *text)
{
    list_for_each (l, &dir->names) {
        struct name *n = list_entry(l, struct name, link);
        if (strcmp(n->text, text) == 0) {
            return n;
        }
    }
    return NULL;
}

void name_drop(struct vnode *dir, const char *text)
{
    struct name *n = name_find(dir, text);
    if (n) {
        struct vnode *v = n->vnode;
        list_remove(&n->link);
        free(n);
        if (v) {
            vnode_unref(v);
        }
    }
}

void vnode_drop_names(struct vnode *dir)
{
    while (!list_is_empty(&dir->names)) {
        name_drop(dir, list_entry(dir->names.next, struct name, link)->text);
    }
}

void vnode_shrink(struct machine *m)
{
    list_for_each (l, &m->vnodes) {
        struct vnode *dir = list_entry(l, struct vnode, link);
        list_for_each_safe (it, next, &dir->names) {
            const struct name *n = list_entry(it, struct name, link);
            bool is_idle = !n->vnode || (n->vnode->refs == 1 && !vnode_is_dir(n->vnode));
            if (is_idle && chance_one_in(2)) {
                name_drop(dir, n->text);
            }
        }
    }
}

void name_put(struct vnode *dir, const char *text, struct vnode *vnode, int64_t until_us)
{
    struct name *n = xcalloc(1, sizeof(*n));
    snprintf(n->text, sizeof(n->text), "%s", text);
    n->vnode = vnode ? vnode_ref(vnode) : NULL;
    n->until_us = until_us;
    name_drop(dir, text);
    list_push_back(&dir->names, &n->link);
}

/* Asks the daemon; *out is NULL if it knows of no such name. 0 or -errno. */
static int ask_for_name(struct vnode *dir, const char *text, struct vnode **out, int64_t *until_us)
{
    struct fuse_entry_out entry;
    uint64_t attr_version = dir->machine->attr_version;
    int rc = device_ask(dir->machine, FUSE_LOOKUP, dir->nodeid, NULL, 0, text, NULL, &entry,
                        sizeof(entry));
    *out = NULL;
    *until_us = 0;
    if (rc < 0) {
        return rc == -ENOENT ? 0 : rc;
    }
    *until_us = valid_until(entry.entry_valid, entry.entry_valid_nsec);
    if (entry.nodeid) {
        *out = vnode_take(dir->machine, &entry, attr_version);
    }
    return 0;
}

/* Whether what is known of the name still holds, for which the daemon may be asked. What does not is dropped. */
static bool revalidate(struct vnode *dir, const char *text, bool must_ask, struct vnode **out)
{
    struct name *n = name_find(dir, text);
    if (n && !must_ask && timeline_now_us() < n->until_us) {
        *out = n->vnode ? vnode_ref(n->vnode) : NULL;
        return true;
    }
    if (!n || !n->vnode) {
        name_drop(dir, text);
        return false;
    }
    struct vnode *known = vnode_ref(n->vnode);
    int64_t until_us;
    int rc = ask_for_name(dir, text, out, &until_us);
    bool is_same = rc == 0 && *out == known;
    n = name_find(dir, text);
    if (is_same && n && n->vnode == known) {
        n->until_us = until_us;
    } else if (!is_same && n && n->vnode == known) {
        name_drop(dir, text);
    }
    vnode_unref(known);
    if (!is_same && *out) {
        vnode_unref(*out);
    }
    return is_same;
}

int vnode_look_up(struct vnode *dir, const char *text, unsigned flags, struct vnode **out)
{
    if (revalidate(dir, text, flags & LOOK_ANEW, out)) {
        return *out ? 0 : -ENOENT;
    }
    bool must_lock = !(flags & LOOK_LOCKED);
    int64_t until_us;
    if (must_lock) {
        vnode_lock(dir, true);
    }
    int rc = ask_for_name(dir, text, out, &until_us);
    if (rc == 0) {
        name_put(dir, text, *out, until_us);
    }
    if (must_lock) {
        vnode_unlock(dir, true);
    }
    return rc ? rc : *out ? 0 : -ENOENT;
}

int vnode_walk(struct machine *m, const char *path, const char **last, struct vnode **out)
{
    struct vnode *at = vnode_ref(m->root);
    for (const char *next = path + 1; *next;) {
        char text[NAME_BYTES];
        size_t len = strcspn(next, "/");
        bool is_last = next[len] == '\0';
        snprintf(text, sizeof(text), "%.*s", (int)len, next);
        int rc = vnode_permit(at, X_OK);
        if (rc == 0 && is_last && last) {
            *last = next;
            break;
        }
        struct vnode *below = NULL;
        rc = rc ? rc : vnode_look_up(at, text, 0, &below);
        vnode_unref(at);
        if (rc) {
            return rc;
        }
        at = below;
        next += len + !is_last;
    }
    *out = at;
    return 0;
}
