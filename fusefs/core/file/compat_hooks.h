/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_COMPAT_HOOKS_H
#define FUSEFS_CORE_FILE_COMPAT_HOOKS_H

/* The callbacks through which compat/, the layer with workarounds for particular programs and
 * kernels, changes how files behave. Because compat/ is a higher layer than file/, the code in
 * file/ may call it only through core->compat. */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct core;
struct fuse_file_info;
struct handle;
struct inode;
struct memfile;

struct compat_hooks {
    /* Hooks for reading files. See compat/page_cache.h and compat/replacers.h. */
    void (*open_reader)(struct handle *h, struct fuse_file_info *fi);
    void (*note_cached_read)(struct handle *h, off_t offset);
    bool (*is_in_cached_pass)(const struct handle *h);
    void (*advance_cached_readers)(struct inode *inode);
    bool (*are_pages_current)(const struct inode *inode);

    /* Hooks for in-memory files. See compat/scratch.h. */
    /* Returns true if the in-memory file may grow beyond the size limit of a znode. */
    bool (*is_size_exempt)(const struct inode *inode);
    bool (*is_shown_read_only)(const struct inode *inode);
    char *(*scratch_origin)(const char *name, int index);
    int64_t (*scratch_due_in_ms)(struct memfile *s, int64_t now_ms);

    /* Hooks for the writeback timer. See compat/scratch.h and compat/deferred_unlink.h. */
    void (*query_processes)(struct core *core);
    void (*note_exit)(struct core *core, pid_t thread);
    void (*start_due)(struct core *core);
    bool (*has_pending)(const struct core *core);
};

#endif
