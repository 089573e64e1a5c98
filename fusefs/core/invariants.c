/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the invariants of open files and of data that has not been stored in ZooKeeper yet. The
 * entry point is mount_find_broken_invariant. */
#include "common/list.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/mount.h"

/* Reports a violated invariant. If `holds` is false, stores the invariant's description, `rule`, in
 * *broken, unless *broken already describes an earlier violation. */
static void require(const char **broken, bool holds, const char *rule)
{
    if (!holds && !*broken) {
        *broken = rule;
    }
}

static void check_commit(const char **broken, const struct handle *h)
{
    const struct handle_commit *commit = &h->commit;
    require(broken, commit->in_flight || !commit->sent.value,
            "a handle with a setData is in flight");
    require(broken, commit->in_flight || list_is_empty(&commit->waiters),
            "a handle with waiting commits is in flight");
    require(broken, commit->in_flight || !commit->readers, "readers wait only for a store");
}

static void check_handle(struct hlink *link, void *arg)
{
    const struct handle *h = list_entry(link, struct handle, by_fh);
    const struct draft *draft = &h->draft;
    const char **broken = arg;
    bool is_open = !list_is_empty(&h->link);
    bool is_unstored = draft->is_dirty || h->commit.in_flight;
    check_commit(broken, h);
    require(broken, h->is_writable || !draft->is_dirty, "a read-only handle is clean");
    require(broken, !is_open || !h->is_writable || !is_unstored || !list_is_empty(&h->writer_link),
            "a handle with unstored bytes is an active writer");
    require(broken, draft->base != DRAFT_NONE || (draft->len == 0 && !draft->is_dirty),
            "a draft without a base is empty and clean");
    require(broken, draft->base != DRAFT_EDITS || !draft->is_dirty || h->value,
            "a dirty edit has a base version");
    require(broken, draft->doubt.len <= draft->len, "bytes in doubt are in the draft");
    require(broken, !draft->error || draft->cause != CAUSE_UNKNOWN, "a failed write has a cause");
    require(broken, !h->commit.failure || h->commit.cause != CAUSE_UNKNOWN,
            "a failed commit has a cause");
    if (draft->base == DRAFT_APPENDS && !h->ops) {
        require(broken, !draft->is_dirty || draft->len > 0, "a dirty appender has bytes");
        require(broken, draft->len == 0 || is_unstored,
                "an appender with bytes is dirty or in flight");
    }
    if (is_open && memfile_is(h->inode)) {
        require(broken, !draft->is_dirty, "a memfile's handles are clean");
        require(broken, draft->len == 0, "a memfile's handles have no bytes");
    }
    if (is_open && h->is_writable && memfile_is_new(h->inode)) {
        require(broken, draft->error == h->inode->memfile->draft.error,
                "the writer of a new file has the file's error");
    }
}

static void check_open_files(const char **broken, const struct inode *inode)
{
    const struct open_files *open = open_files_of(inode);
    unsigned handles = 0;
    unsigned writers = 0;
    list_for_each (l, &open->handles) {
        handles++;
        writers += list_entry(l, struct handle, link)->is_writable;
    }
    require(broken, inode->opens == handles, "opens counts the handles");
    require(broken, open->writers == writers, "writers counts the writable handles");
    require(broken, !inode->open || open->is_appending || list_is_empty(&open->appends),
            "appends are queued only after one in flight");
}

static void check_inode(const char **broken, const struct inode *inode)
{
    unsigned memfiles = 0;
    list_for_each (l, &inode->children) {
        const struct inode *child = list_entry(l, struct inode, sibling);
        memfiles += memfile_is(child) && !child->dead;
    }
    require(broken, inode->dir.memfiles == memfiles, "a directory counts its memfiles");
    require(broken, memfile_is(inode) == (inode->memfile != NULL),
            "an inode has a memfile exactly if it is of that kind");
    check_open_files(broken, inode);
}

static void check_memfile(const char **broken, const struct memfile *file)
{
    const struct inode *inode = file->inode;
    require(broken, !memfile_is_new(inode) || file->create, "a live new file has a create");
    require(broken, file->state != MEMFILE_SCRATCH || file->draft.base == DRAFT_REPLACES,
            "only a new file builds on a znode's bytes");
    require(broken, inode->dead || !file->error, "only a dead memfile has been dropped");
    require(broken, !file->error || file->cause != CAUSE_UNKNOWN, "a dropped memfile has a cause");
    require(broken, (size_t)inode->stat.dataLength == file->draft.len,
            "a memfile's Stat has its length");
}

static void check_memfiles(const char **broken, const struct core *core)
{
    size_t count = 0;
    size_t bytes = 0;
    bool may_have_create = true;
    list_for_each (l, &core->creates->files) {
        const struct memfile *file = list_entry(l, struct memfile, link);
        check_memfile(broken, file);
        require(broken, may_have_create || !file->create, "memfiles with a create come first");
        may_have_create = file->create != NULL;
        count++;
        bytes += file->draft.cap + MEMFILE_OVERHEAD_BYTES;
    }
    require(broken, core->cache.table.memfile_count == count, "memfile_count counts the memfiles");
    require(broken, core->cache.table.memfile_bytes == bytes, "memfile_bytes is their memory");
}

const char *mount_find_broken_invariant(struct core *core)
{
    const char *broken = NULL;
    struct htable_walk walk;
    htable_walk_begin(&core->files, &walk);
    while (htable_walk_step(&core->files, &walk, check_handle, &broken)) {
    }
    list_for_each (l, &core->cache.table.all) {
        check_inode(&broken, list_entry(l, struct inode, all));
    }
    check_memfiles(&broken, core);
    return broken;
}
