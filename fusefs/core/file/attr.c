/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/attr.h"

#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <fuse_lowlevel.h>

#include "fusefs/core/base/mutant.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/compat_hooks.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/file/posix.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/times.h"
#include "fusefs/core/tree/watch_state.h"
#include "fusefs/options/options.h"

enum { BLOCK_BYTES = 4096, STAT_BLOCK_BYTES = 512, NS_PER_MS = 1000000 };

static mode_t control_mode(enum inode_kind kind, mode_t umask_bits)
{
    switch (kind) {
    case INODE_CONTROL_DIR:
    case INODE_CONTROL_TTL:
        return S_IFDIR | (0555 & ~umask_bits);
    case INODE_CONTROL_EPHEMERAL:
    case INODE_CONTROL_SERVICE:
    case INODE_CONTROL_SEQUENTIAL:
    case INODE_CONTROL_EPHEMERAL_SEQUENTIAL:
    case INODE_CONTROL_CONTAINER:
    case INODE_CONTROL_TTL_SECONDS:
        return S_IFDIR | (0777 & ~umask_bits);
    case INODE_CONTROL_DATA:
    case INODE_CONTROL_ACL:
    case INODE_CONTROL_MADE:
    case INODE_CONTROL_LOCK:
    case INODE_CONTROL_UPDATE:
        return S_IFREG | (0666 & ~umask_bits);
    default:
        return S_IFREG | (0444 & ~umask_bits);
    }
}

static nlink_t dir_links(const struct inode *dir)
{
    if (dir->dead) {
        return 0;
    }
    if (dir->watch.below == WATCH_ARMED) {
        return 2 + dir->dir.subdirs;
    }
    /* 1 is how file systems say that they do not count. */
    return dir->dir.summary.names ? 2 + dir->dir.summary.subdirs : 1;
}

static void set_size(struct stat *out, size_t len)
{
    out->st_size = (off_t)len;
    out->st_blocks = (blkcnt_t)((len + STAT_BLOCK_BYTES - 1) / STAT_BLOCK_BYTES);
}

/* A control file grants no more than the directory that it controls. */
static void fill_control(const struct core *core, const struct inode *inode, struct stat *out)
{
    const struct inode *owner = inode;
    while (inode_is_control(owner)) {
        owner = owner->parent;
    }
    bool has_own = inode->metadata.stored.state == METADATA_VALID;
    const struct metadata shown = posix_shown(core, has_own ? inode : owner);
    bool is_owners = (inode->kind == INODE_CONTROL_ACL && core->options->posix) ||
                     (inode->kind == INODE_CONTROL_DATA && (shown.mode & S_ISVTX)); /* access.h */
    mode_t denied = ~(mode_t)shown.mode | (is_owners ? 022 : 0);
    out->st_mode = control_mode(inode->kind, denied);
    out->st_uid = shown.uid;
    out->st_gid = shown.gid;
    out->st_nlink = 1;
    out->st_mtim = times_from_ms(core->started_ms);
    if (inode->kind == INODE_CONTROL_DATA) {
        const struct inode *dir = inode->parent;
        const struct inode *node = inode_is_control(dir) ? dir->parent : dir;
        out->st_mtim = times_from_ms(node->stat.mtime);
        set_size(out, (size_t)node->stat.dataLength);
    }
    out->st_ctim = out->st_atim = out->st_mtim;
}

static void fill_znode(const struct core *core, const struct inode *inode, struct stat *out)
{
    const struct metadata shown = posix_shown(core, inode);
    unsigned perms = inode->perms_known ? inode->perms : PERMS_ALL;
    out->st_uid = shown.uid;
    out->st_gid = shown.gid;
    times_show(inode, out);
    if (inode->memfile && !times_is_set(inode)) { /* NULL: there was no memory for it */
        /* Two changes in one millisecond: the kernel drops its pages by the time. */
        out->st_mtim.tv_nsec += (long)(inode->memfile->changes % NS_PER_MS);
    }
    if (inode->kind == INODE_DIR) {
        out->st_mode = perms_mask_mode(S_IFDIR | shown.mode, perms);
        out->st_nlink = dir_links(inode);
        return;
    }
    if (inode_is_link(inode)) {
        out->st_mode = S_IFLNK | 0777;
    } else if (inode_is_special(inode)) {
        out->st_mode = posix_file_type(&shown) | shown.mode;
        out->st_rdev = makedev(metadata_major(&shown), metadata_minor(&shown));
    } else if (core->compat->is_shown_read_only(inode)) {
        out->st_mode = S_IFREG | 0400;
    } else {
        out->st_mode = perms_mask_mode(S_IFREG | shown.mode, perms);
    }
    out->st_nlink = inode->dead ? 0 : 1;
    set_size(out, (size_t)inode->stat.dataLength);
}

ino_t attr_st_ino(const struct inode *inode)
{
    return inode->st_ino | inode_is_dir(inode);
}

void attr_fill(const struct core *core, const struct inode *inode, const struct handle *h,
               struct stat *out)
{
    memset(out, 0, sizeof(*out));
    out->st_ino = attr_st_ino(inode);
    out->st_blksize = BLOCK_BYTES;
    if (inode_is_control(inode)) {
        fill_control(core, inode, out);
    } else {
        const struct handle *mapped = handle_find_writer(inode, handle_is_mapped_writer);
        if (mapped) {
            h = mapped;
        }
        fill_znode(core, inode, out);
        const struct handle *creator = h ? handle_follows_creator(h) : handle_find_creator(inode);
        if (creator) {
            set_size(out, creator->draft.len);
        } else if (h && handle_has_own_size(h)) {
            set_size(out, handle_size(h));
        }
    }
}

double attr_timeout(const struct core *core, const struct inode *inode)
{
    bool is_settled = cache_is_watched(inode) && open_files_of(inode)->writers == 0 &&
                      !inode_local(inode)->closing && core->compat->are_pages_current(inode) &&
                      !handle_has_unread_stale(inode) &&
                      !(open_files_of(inode)->has_locked && handle_find(inode, handle_is_locked));
    bool is_complete =
        inode->perms_known && (inode->kind != INODE_DIR || watch_is_armed(inode->watch));
    return (is_settled && is_complete) || MUTANT(ATTR) ? ATTR_FOREVER : 0;
}

/* Whether the kernel may keep what it is told of a name in dir. Not while a deletion there waits to
 * be announced: the event helper has to find the name as it was, and not what somebody else has
 * looked up since. */
static bool attr_keeps_names(const struct inode *dir)
{
    return dir->dir.pending_deletes == 0;
}

/* A name stays valid as long as its directory's watch, or the node's own, would tell of its end. A
 * directory that is not armed is looked up each time, so that whoever wants to watch it arms it. */
static double entry_timeout(const struct inode *inode)
{
    bool is_told = watch_has_data(inode->watch) && !inode->dead && !inode_is_control(inode) &&
                   (!inode->parent || attr_keeps_names(inode->parent));
    return is_told && (inode->kind != INODE_DIR || watch_is_armed(inode->watch)) ? ATTR_FOREVER : 0;
}

void attr_fill_entry(const struct core *core, struct inode *inode, struct fuse_entry_param *out)
{
    memset(out, 0, sizeof(*out));
    out->ino = inode->ino;
    out->generation = 1;
    attr_fill(core, inode, NULL, &out->attr);
    out->attr_timeout = attr_timeout(core, inode);
    if (out->attr_timeout > 0) {
        inode->kernel.size_mzxid = inode->stat.mzxid;
    }
    out->entry_timeout = entry_timeout(inode);
    if (inode_is_text(inode)) {
        out->attr.st_size = ATTR_TEXT_SIZE; /* never shown, since the timeout is 0 */
    }
    if (inode->nlookup == 0) {
        inode->kernel.size_min = UINT32_MAX;
    }
    inode_note_size(inode, (size_t)out->attr.st_size);
    inode->nlookup++;
    dirty_note(&inode->dirty);
    posix_note_attributes_sent(inode);
    inode->kernel.was_shown = true;
    inode->is_helpers = false;
    if (inode->memfile) {
        inode->memfile->shown_ms = core->now.ms;
    }
}
