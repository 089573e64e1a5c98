/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROCESS_H
#define COMMON_PROCESS_H

/*
 * Other processes, by the number that a request tells. 0 is one outside of our PID namespace: nothing is known of it.
 * Any thread.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { PROCESS_LINE_BYTES = 512 };

/* Reads as much of /proc/PID/FILE as fits. Each line is cut to PROCESS_LINE_BYTES, so that an unbounded one (Groups in status)
 * does not crowd out the rest. False: unknown. The process is gone, hidepid or a missing CAP_SYS_PTRACE hides it, or /proc belongs
 * to another PID namespace. */
bool process_read(pid_t pid, const char *file, char *out, size_t size);
/* The process that the thread belongs to; 0: not to be seen from here. */
pid_t process_of_thread(pid_t thread);
/* Does not need /proc. False for 0, too. */
bool process_is_alive(pid_t pid);
/* Whether /proc/PID/comm says so. */
bool process_is_named(pid_t pid, const char *name);

/* Fields of /proc/PID/stat. */
struct process_stat {
    char name[64];
    char state; /* R, S, T, Z ... */
    pid_t parent;
    pid_t group;
    int64_t started_ticks; /* since the boot */
    int64_t started_ms;    /* the same */
};

/* Parses the text of that file. False: the text is malformed. */
bool process_parse_stat(const char *text, struct process_stat *out);
/* False: unknown, as for process_read. */
bool process_read_stat(pid_t pid, struct process_stat *out);

/* Takes a descriptor, and the beginning of what it stands for: "/etc/hosts", "anon_inode:inotify". False ends the search. */
typedef bool (*process_descriptor_fn)(void *arg, int fd, const char *target);
/* Calls see for the descriptors that it has open, lowest first, and for so many at most. True: see got them all,
 * or ended the search. False: unknown, because there are more or some cannot be read. */
bool process_each_descriptor(pid_t pid, int most, process_descriptor_fn see, void *arg);

/* Returns the number of its descriptors without visiting them; 0 if that is unknown, as before Linux 6.2. */
int process_count_descriptors(pid_t pid);

/* Calls see for each child of any of its threads. True: see got them all, or ended the search by returning false. False:
 * unknown, because it has very many threads or children, or the kernel does not list them. */
bool process_each_child(pid_t pid, bool (*see)(void *arg, pid_t child), void *arg);

#endif
