/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_PROC_ACCESS_H
#define FUSEFS_RUNTIME_PROC_ACCESS_H

/* Finds out how much the daemon can see of other processes in /proc. */
#include <stdbool.h>

/* Checks whether the daemon's PID namespace or capabilities keep it from inspecting, in /proc, the
 * processes that use the mount. Returns NULL if they do not. Otherwise returns a log message, which
 * gives the reason and names the features that are affected. */
const char *proc_access_limit(bool allows_other_users);

/* Returns true if the Yama security module keeps the daemon from reading /proc/TID/syscall. A
 * caller's other files in /proc stay readable. */
bool proc_access_hides_syscalls(void);

#endif
