/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SYSCALLS_H
#define COMMON_SYSCALLS_H

/* Wrappers for system calls that glibc provides only from version 2.36 on. Each wrapper behaves as
 * the system call's manual page describes, and on failure returns -1 and sets errno. */
#include <stddef.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

/* From glibc 2.36 on, sys/mount.h defines the constants of the new mount API itself, and in the
 * first such releases it conflicts with linux/mount.h. So include the kernel's header only if they
 * are missing. */
#ifndef FSPICK_CLOEXEC
#include <linux/mount.h>
#endif

static inline int sys_pidfd_open(pid_t pid)
{
    return (int)syscall(SYS_pidfd_open, pid, 0U);
}

static inline int sys_pidfd_send_signal(int pid_fd, int signal_number)
{
    return (int)syscall(SYS_pidfd_send_signal, pid_fd, signal_number, NULL, 0U);
}

static inline int sys_open_tree(int dir_fd, const char *path, unsigned flags)
{
    return (int)syscall(SYS_open_tree, dir_fd, path, flags);
}

static inline int sys_mount_setattr(int dir_fd, const char *path, unsigned flags,
                                    const struct mount_attr *attr)
{
    return (int)syscall(SYS_mount_setattr, dir_fd, path, flags, attr, sizeof(*attr));
}

static inline int sys_fspick(int dir_fd, const char *path, unsigned flags)
{
    return (int)syscall(SYS_fspick, dir_fd, path, flags);
}

/* Calls fsconfig(2). This wrapper supports only the commands that take no value. */
static inline int sys_fsconfig(int fd, unsigned command, const char *key)
{
    return (int)syscall(SYS_fsconfig, fd, command, key, NULL, 0);
}

#endif
