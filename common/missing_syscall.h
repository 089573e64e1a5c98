/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_MISSING_SYSCALL_H
#define COMMON_MISSING_SYSCALL_H

/* Explains the failure of a system call that older kernels lack. Any thread may call this. */

enum recent_syscall {
    SYSCALL_PIDFD_OPEN,
    SYSCALL_CLOSE_RANGE,
    SYSCALL_MOUNT_SETATTR,
};

/* Returns the text of strerror, except for ENOSYS, whose text names the call, the kernel that
 * introduced it and the running kernel. The caller frees the text. */
char *missing_syscall_explain(enum recent_syscall call, int error_number);

#endif
