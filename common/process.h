/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROCESS_H
#define COMMON_PROCESS_H

/*
 * Inspects other processes, mostly through /proc, given a pid such as the one in a FUSE request.
 * The pid 0 stands for a process outside our PID namespace, about which nothing is known. Any
 * thread may call these functions.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { PROCESS_LINE_BYTES = 512 };

/*
 * Reads as much of /proc/PID/FILE as fits in `out`. Each line is truncated to PROCESS_LINE_BYTES,
 * so that a very long line (such as Groups in the status file) does not crowd out the rest.
 *
 * Returns false if the file is unavailable. This happens if the process has exited, if hidepid or a
 * missing CAP_SYS_PTRACE hides the file, or if /proc belongs to another PID namespace.
 */
bool process_read(pid_t pid, const char *file, char *out, size_t size);
/* Returns all of /proc/PID/FILE as a string that the caller frees, or NULL if the file is
 * unavailable or empty. */
char *process_read_whole(pid_t pid, const char *file);
/* Returns the pid of the process that the thread belongs to, or 0 if /proc does not show it. */
pid_t process_of_thread(pid_t thread);
/* Returns true if /proc shows `group` among the process's supplementary groups. */
bool process_is_in_group(pid_t pid, gid_t group);
/* Returns true if /proc shows that the process may ignore and change the modes and owners of files,
 * as root normally may. Capabilities count only if the process maps user ids as we do. */
bool process_overrides_permissions(pid_t pid);
/* Returns those of S_IROTH and S_IWOTH that the process's capabilities grant for every file,
 * whatever its mode. Capabilities count under the same condition as above. */
unsigned process_overridden_bits(pid_t pid);
/* Returns the inode number that identifies the caller's namespace of this kind, such as "net", or 0
 * if /proc does not show it. */
uint64_t process_own_namespace(const char *kind);
/* Returns true if the process exists, and false for the pid 0. This works without /proc. */
bool process_is_alive(pid_t pid);
/* Returns true if the process's name in /proc/PID/comm equals name. */
bool process_is_named(pid_t pid, const char *name);

/* Selected fields of /proc/PID/stat. */
struct process_stat {
    char name[64];
    char state; /* the state letter, such as R, S, T or Z */
    pid_t parent;
    pid_t group;
    int64_t started_ticks; /* the start time, in clock ticks since boot */
    int64_t started_ms;    /* the start time, in milliseconds since boot */
};

/* Parses the contents of /proc/PID/stat. Returns false if the text is malformed. */
bool process_parse_stat(const char *text, struct process_stat *out);
/* Reads and parses /proc/PID/stat. Returns false if the file is unavailable (see process_read) or
 * malformed. */
bool process_read_stat(pid_t pid, struct process_stat *out);

/* The callback of process_each_descriptor. It receives a descriptor and the beginning of its link
 * target in /proc, such as "/etc/hosts" or "anon_inode:inotify". It returns false to end the
 * search. */
typedef bool (*process_descriptor_fn)(void *arg, int fd, const char *target);
/* Calls the callback `see` for each open file descriptor of the process, in ascending order.
 * Returns true if the callback received every descriptor, or ended the search. Returns false if
 * some descriptors cannot be read, or if the limit of `most` calls is reached before the last
 * descriptor. */
bool process_each_descriptor(pid_t pid, int most, process_descriptor_fn see, void *arg);

/* Returns the number of descriptors that the process has open, without listing them. Returns 0 if
 * the number is unavailable, as it is before Linux 6.2. */
int process_count_descriptors(pid_t pid);

/* Calls the callback `see` for each child of any thread of the process. Returns true if the
 * callback received every child, or ended the search by returning false. Returns false if the list
 * is incomplete, because the process has too many threads or children, or because the kernel does
 * not list them. */
bool process_each_child(pid_t pid, bool (*see)(void *arg, pid_t child), void *arg);

#endif
