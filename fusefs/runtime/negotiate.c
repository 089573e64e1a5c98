/* SPDX-License-Identifier: Apache-2.0 */
/* Handles FUSE_INIT, in which the mount chooses the capabilities that it requests from the
 * kernel. */
#include <fuse_lowlevel.h>

#include "common/log.h"
#include "fusefs/runtime/session_io.h"
#include "fusefs/runtime/runtime.h"
#include "fusefs/runtime/proc_access.h"

/* libfuse before 3.17 lacks these capability flags, so session_io.c sets them in the FUSE_INIT
 * reply instead. */
#ifndef FUSE_CAP_HANDLE_KILLPRIV_V2
#define FUSE_CAP_HANDLE_KILLPRIV_V2 0
#endif
#ifndef FUSE_CAP_DIRECT_IO_ALLOW_MMAP
#define FUSE_CAP_DIRECT_IO_ALLOW_MMAP 0
#endif

bool negotiate_maps_direct_files(const struct fusefs *fs)
{
    return fs->can_map_direct_files && !fs->options.page_cache && !fs->options.direct_io;
}

void negotiate_log(struct fusefs *fs)
{
    const struct fusefs_options *o = &fs->options;
    if (atomic_fetch_add(&fs->negotiate_log_calls, 1) != 1) {
        return;
    }
    const char *limit = proc_access_limit(o->allow_other);
    if (limit) {
        log_info("fusefs", "cannot inspect all callers: %s", limit);
    }
    if (proc_access_hides_syscalls()) {
        log_info("fusefs",
                 "kernel.yama.ptrace_scope hides the system calls of callers: directory walks "
                 "set watches, and with page_cache more reads can mix two versions");
    }
    if (o->page_cache && !fs->requested_page_cache) {
        log_info("fusefs", "read mode: page_cache, inherited; mount again to get direct I/O");
    } else if (o->page_cache) {
        log_info("fusefs", "read mode: page_cache, as requested");
    } else if (o->direct_io) {
        log_info("fusefs", "read mode: direct I/O without shared mappings (direct_io)");
    } else if (!fs->can_map_direct_files) {
        log_info("fusefs", "read mode: direct I/O; shared mappings fail with ENODEV: they need "
                           "Linux 6.6, or -o page_cache");
    } else {
        log_info("fusefs", "read mode: direct I/O, with shared mappings");
    }
}

void negotiate_init(void *userdata, struct fuse_conn_info *conn)
{
    struct fusefs *fs = userdata;
    negotiate_log(fs);
    conn->want &= ~(unsigned)(FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_DIRECT_IO_ALLOW_MMAP);
    if (!fs->options.page_cache) {
        conn->want |= conn->capable & FUSE_CAP_ATOMIC_O_TRUNC;
    }
    if (negotiate_maps_direct_files(fs)) {
        conn->want |= FUSE_CAP_DIRECT_IO_ALLOW_MMAP;
    }
    if (conn->max_write > SESSION_WRITE_BYTES_MAX) {
        conn->max_write = SESSION_WRITE_BYTES_MAX;
    }
    /* Turn off the kernel's writeback cache, because it would delay writes that other hosts need to
     * see. */
    conn->want &= ~(unsigned)FUSE_CAP_WRITEBACK_CACHE;
    /* HANDLE_KILLPRIV_V2 saves the kernel from querying a file's privileges before a write. With
     * `-o posix`, the daemon clears the set-uid and set-gid bits itself (chmod_defers_write). */
    conn->want |=
        conn->capable & (FUSE_CAP_AUTO_INVAL_DATA | FUSE_CAP_PARALLEL_DIROPS |
                         FUSE_CAP_READDIRPLUS | FUSE_CAP_READDIRPLUS_AUTO | FUSE_CAP_ASYNC_READ |
                         FUSE_CAP_FLOCK_LOCKS | FUSE_CAP_POSIX_LOCKS | FUSE_CAP_HANDLE_KILLPRIV_V2);
}
