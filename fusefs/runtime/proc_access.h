/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_PROC_ACCESS_H
#define FUSEFS_RUNTIME_PROC_ACCESS_H

/* Finds out how much the daemon can see of other processes in /proc. */
#include <stdbool.h>

/* Checks whether the daemon can inspect, in /proc, every process that uses the mount. Returns NULL
 * if it can. Otherwise returns a log message that gives the reason, and the features that are off
 * for the processes that it cannot inspect. */
const char *proc_access_limit(bool allows_other_users);

/* Returns true if the Yama security module keeps the daemon from reading /proc/TID/syscall. A
 * caller's other files in /proc stay readable. This check is separate from proc_access_limit,
 * because that function selects the read mode, and including Yama there would break shared mappings
 * before Linux 6.6. */
bool proc_access_hides_syscalls(void);

#endif
