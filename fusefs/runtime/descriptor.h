/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_DESCRIPTOR_H
#define FUSEFS_RUNTIME_DESCRIPTOR_H

/*
 * Finds out from proc(5) which files a process has open, and at which offsets. The kernel does not
 * tell the daemon about reads that it serves from the page cache, but proc(5) shows the reader's
 * offset while the process waits for a FUSE reply. Any thread may call these functions, without
 * holding a lock.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct descriptor {
    int64_t offset; /* -1 if the process does not have the file open, or cannot be inspected */
    bool is_asking; /* the system call is fstat or lseek, which needs the size and reads nothing */
    bool is_pread;  /* the system call passes an explicit offset, as pread does */
};

/*
 * Describes the descriptor through which the thread is accessing the file `st_ino`. If the thread's
 * current system call uses no such descriptor, the last matching descriptor of its process is used.
 *
 * Set is_asked_by_it if the FUSE request shows that the system call uses a descriptor for this
 * file. The descriptor's inode number is then not checked, because proc(5) may still show an older
 * number.
 */
struct descriptor descriptor_find(pid_t thread, uint64_t st_ino, bool is_asked_by_it);

struct proc_query;

/* Answers PROC_QUERY_HAS_WRITER or PROC_QUERY_HAS_COPY. The result is unknown if a process cannot
 * be inspected, or if the search would take too long. */
int descriptor_find_writers(const struct proc_query *query);

#endif
