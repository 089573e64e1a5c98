/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROCESS_H
#define COMMON_PROCESS_H

/*
 * Other processes, by the number that a request tells. 0 is one outside of our PID namespace: nothing is known of it.
 * Any thread.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* What /proc/PID/FILE says, as text; false: the process is gone, or cannot be seen from here. */
bool process_read(pid_t pid, const char *file, char *out, size_t size);
/* The process that the thread belongs to; 0: not to be seen from here. */
pid_t process_of_thread(pid_t thread);
/* False for 0, too. */
bool process_is_alive(pid_t pid);
/* Whether /proc/PID/comm says so. */
bool process_is_named(pid_t pid, const char *name);

/* Takes a descriptor, and the beginning of what it stands for: "/etc/hosts", "anon_inode:inotify". False ends the search. */
typedef bool (*process_descriptor_fn)(void *arg, int fd, const char *target);
/* Calls see for the descriptors that it has open, lowest first, and for so many at most. False: they cannot be seen. */
bool process_each_descriptor(pid_t pid, int most, process_descriptor_fn see, void *arg);

#endif
