/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_DESCRIPTOR_H
#define FUSEFS_RUNTIME_DESCRIPTOR_H

/*
 * What a process has open, and where it stands in a file. The kernel does not report
 * what is read through its page cache; proc(5) does, while the process waits for an answer. Any thread, without a lock.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct descriptor {
    int64_t offset; /* -1: the file is not open there, or that cannot be seen from here */
    bool is_asking; /* only for the size, by fstat or lseek: nothing is read yet */
    bool is_pread;  /* the call names its offset */
};

/* Returns the descriptor of the file with this st_ino that the thread's system call is about, or else the one that its process
 * has opened last. is_asked_by_it: the kernel says that the call is about such a one; it may show an older number still. */
struct descriptor descriptor_find(pid_t thread, uint64_t st_ino, bool is_asked_by_it);

/* Returns whether the thread's process or a child of it has a file with one of these inode numbers open for writing: 1, 0, or -1
 * if that cannot be seen or would take long to find out. */
int descriptor_has_writer(pid_t thread, uint64_t st_ino, uint64_t former_st_ino);

#endif
