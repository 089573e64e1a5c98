/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SYSCALLS_H
#define COMMON_SYSCALLS_H

/* System calls that glibc wraps only from 2.36 on. Each is that of its manual page, and returns -1 with errno. */
#include <stddef.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

/* From 2.36 on sys/mount.h has these definitions, and at first conflicts with the kernel's header. */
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

/* For the commands without a value. */
static inline int sys_fsconfig(int fd, unsigned command, const char *key)
{
    return (int)syscall(SYS_fsconfig, fd, command, key, NULL, 0);
}

#endif
