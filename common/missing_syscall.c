/* SPDX-License-Identifier: Apache-2.0 */
#include "common/missing_syscall.h"

#include <errno.h>
#include <string.h>
#include <sys/utsname.h>

#include "common/xalloc.h"

static const struct {
    const char *name;
    const char *first_kernel;
} calls[] = {
    [SYSCALL_PIDFD_OPEN] = { "pidfd_open", "5.3" },
    [SYSCALL_CLOSE_RANGE] = { "close_range", "5.9" },
    [SYSCALL_MOUNT_SETATTR] = { "mount_setattr", "5.12" },
};

char *missing_syscall_explain(enum recent_syscall call, int error_number)
{
    struct utsname kernel;
    if (error_number != ENOSYS || uname(&kernel) != 0) {
        return xstrdup(strerror(error_number));
    }
    return xasprintf("the system call %s is not available on this kernel (Linux %s); it needs "
                     "Linux %s, and a seccomp filter can block it",
                     calls[call].name, kernel.release, calls[call].first_kernel);
}
