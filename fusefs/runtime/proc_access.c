/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/proc_access.h"

#include <linux/capability.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The kernel's fixed inode number for the initial PID namespace. */
#define INITIAL_PID_NAMESPACE 0xEFFFFFFCu

static bool is_in_initial_pid_namespace(void)
{
    struct stat st;
    return stat("/proc/self/ns/pid", &st) == 0 && st.st_ino == INITIAL_PID_NAMESPACE;
}

static bool has_cap_sys_ptrace(void)
{
    struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = { 0 };
    return syscall(SYS_capget, &header, data) == 0 &&
           (data[CAP_TO_INDEX(CAP_SYS_PTRACE)].effective & CAP_TO_MASK(CAP_SYS_PTRACE));
}

bool proc_access_hides_syscalls(void)
{
    FILE *file = fopen("/proc/sys/kernel/yama/ptrace_scope", "re");
    if (!file) {
        return false;
    }
    int scope = fgetc(file);
    fclose(file);
    return scope == '3' || ((scope == '1' || scope == '2') && !has_cap_sys_ptrace());
}

const char *proc_access_limit(bool allows_other_users)
{
    if (!is_in_initial_pid_namespace()) {
        return "the daemon has its own PID namespace. For callers outside it, replacers= is off, "
               "directory walks set watches, and the close of each writer stores the file. "
               "Run zkfs in the host's PID namespace";
    }
    /* Even a daemon that runs as root needs CAP_SYS_PTRACE. Without that capability, the kernel
     * does not let the daemon inspect root's other processes, because they have more capabilities
     * than the daemon. */
    if ((allows_other_users || geteuid() == 0) && !has_cap_sys_ptrace()) {
        return "the daemon lacks CAP_SYS_PTRACE. For other users, directory walks set watches, "
               "and with hidepid replacers= is off";
    }
    return NULL;
}
