/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/install/generation.h"

#include <errno.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "common/path_below.h"
#include "ctl/base/mount.h"
#include "ctl/base/program.h"

struct generation generation_read(const char *dir)
{
    int64_t mzxid = 0;
    int64_t length = 0;
    int err = mount_read_number(dir, "mzxid", &mzxid);
    if (!err) {
        err = mount_read_number(dir, "dataLength", &length);
    }
    /* A transaction does not change the mzxid of a directory that has data of its own. */
    if (length > 0 || err == -ENODATA || err == -EOPNOTSUPP || err == -EACCES) {
        return (struct generation){ GENERATION_NONE, 0 };
    }
    return (struct generation){ err ? GENERATION_UNKNOWN : GENERATION_KNOWN, mzxid };
}

/* Just after a transaction has created a name, the kernel may still have the name cached as
 * missing. This case is recognised by the directory's pzxid, which equals its mzxid after a
 * transaction. If an ordinary call has removed the entry instead, the pzxid is greater. */
void generation_note_missing(struct content_entry *dir, const char *path)
{
    struct stat st;
    int64_t pzxid = 0;
    if (dir->generation.state != GENERATION_KNOWN ||
        mount_read_number(dir->origin, "pzxid", &pzxid) != 0 || pzxid != dir->generation.mzxid) {
        return;
    }
    /* A dangling link, a special file and a file without a znode are always left out, so they are
     * no sign of a transaction. */
    if (lstat(path, &st) != 0 || S_ISDIR(st.st_mode) ||
        (S_ISREG(st.st_mode) && listxattr(path, NULL, 0) != 0)) {
        dir->generation.state = GENERATION_TORN;
    }
}

/* Returns true if a file or a listing in the subtree is newer than the mzxid that its top directory
 * had before the read. Without this test, a client that keeps touching the directory would starve
 * the reader. */
static bool has_newer_entry(const struct content *c, size_t top)
{
    const struct content_entry *dir = &c->entries[top];
    for (size_t i = top; i < c->count && path_is_within(c->entries[i].path, dir->path); i++) {
        const struct content_entry *e = &c->entries[i];
        int64_t zxid = 0;
        if (mount_read_number(e->origin, S_ISDIR(e->mode) ? "pzxid" : "mzxid", &zxid) != 0 ||
            zxid > dir->generation.mzxid) {
            return true;
        }
    }
    return false;
}

static int check_directory(const struct content *c, size_t index)
{
    const struct content_entry *dir = &c->entries[index];
    enum generation_state state = dir->generation.state;
    if (state == GENERATION_NONE || state == GENERATION_TORN) {
        return state == GENERATION_NONE ? 0 : -CTL_ECHANGING;
    }
    int64_t mzxid = 0;
    int err = mount_read_number(dir->origin, "mzxid", &mzxid);
    if (index > 0 && (err == -ENOENT || err == -ESTALE)) {
        return 0; /* a transaction that removes a subdirectory also changes the parent's mzxid */
    }
    if (state == GENERATION_UNKNOWN) {
        /* If both attempts to read the mzxid have failed and the mount has no server, the files
         * came from its cache. */
        if (err && (err == -EHOSTDOWN || mount_check_session(dir->origin) == -EHOSTDOWN)) {
            return 0;
        }
        return err ? err : -CTL_ECHANGING;
    }
    if (!err && mzxid != dir->generation.mzxid && has_newer_entry(c, index)) {
        return -CTL_ECHANGING;
    }
    return err;
}

int generation_check(const struct content *c)
{
    int err = 0;
    for (size_t i = 0; i < c->count && !err; i++) {
        err = check_directory(c, i);
    }
    return err;
}

bool generation_has_whole_listing(const struct content *c)
{
    const struct generation *top = &c->entries[0].generation;
    int64_t newest = 0;
    for (size_t i = 0; i < c->count && top->state == GENERATION_KNOWN; i++) {
        int64_t pzxid = 0;
        if (S_ISDIR(c->entries[i].mode) &&
            mount_read_number(c->entries[i].origin, "pzxid", &pzxid) != 0) {
            return false;
        }
        newest = pzxid > newest ? pzxid : newest;
    }
    /* The two zxids are also equal in a directory that mkdir has just created. */
    return c->count > 1 && newest > 0 && newest == top->mzxid;
}
