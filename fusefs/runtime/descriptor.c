/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/descriptor.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/process.h"
#include "fusefs/core/actions.h"
#include "fusefs/runtime/caller.h"

/* The maximum number of a process's descriptors that are searched for a reader's offset. The search
 * is rarely needed. */
enum { SEARCHED_MAX = 4096 };

enum { CALL_ARGS = 6, NO_ARG = -1, NOT_OPEN = -1 };

/* The system calls that this module recognises. The first argument of each is a descriptor.
 * offset_arg is the index of the offset argument, if there is one. is_asking is true for the calls
 * that read no data, such as lseek and fstat. */
static const struct call {
    long number;
    int offset_arg;
    bool is_asking;
} calls[] = {
    { SYS_read, NO_ARG, false },      { SYS_readv, NO_ARG, false }, { SYS_pread64, 3, false },
    { SYS_preadv, 3, false },         { SYS_lseek, NO_ARG, true },  { SYS_fstat, NO_ARG, true },
    { SYS_newfstatat, NO_ARG, true }, { SYS_statx, NO_ARG, true },
};

/* Makes offset_of accept any file. No real file has this inode number. */
#define ANY_FILE UINT64_MAX

/* Returns the file offset of the thread's descriptor fd, or NOT_OPEN if fd does not refer to the
 * file `st_ino` or cannot be inspected. */
static int64_t offset_of(pid_t thread, int fd, uint64_t st_ino)
{
    char file[32];
    char text[512];
    long long pos = 0;
    unsigned long long ino = 0;
    snprintf(file, sizeof(file), "fdinfo/%d", fd);
    const char *ino_line =
        process_read(thread, file, text, sizeof(text)) ? strstr(text, "\nino:") : NULL;
    bool is_it = ino_line && sscanf(text, "pos: %lld", &pos) == 1 &&
                 sscanf(ino_line, "\nino: %llu", &ino) == 1 &&
                 (ino == st_ino || st_ino == ANY_FILE);
    return is_it ? pos : NOT_OPEN;
}

/* Describes the descriptor that the thread's current system call uses. The resulting offset is
 * NOT_OPEN unless that descriptor refers to the file `st_ino`. */
static struct descriptor find_by_call(pid_t thread, uint64_t st_ino)
{
    struct descriptor d = { .offset = NOT_OPEN };
    char text[256];
    long number = 0;
    unsigned long args[CALL_ARGS];
    if (!caller_get_syscall(thread, text, sizeof(text)) ||
        sscanf(text, "%ld %lx %lx %lx %lx %lx %lx", &number, &args[0], &args[1], &args[2], &args[3],
               &args[4], &args[5]) != 1 + CALL_ARGS) {
        return d;
    }
    for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
        if (calls[i].number == number) {
            int offset_arg = calls[i].offset_arg;
            d.offset = offset_of(thread, (int)args[0], st_ino);
            d.offset =
                d.offset != NOT_OPEN && offset_arg != NO_ARG ? (int64_t)args[offset_arg] : d.offset;
            d.is_asking = calls[i].is_asking;
            d.is_pread = offset_arg != NO_ARG;
        }
    }
    return d;
}

struct search {
    pid_t thread;
    uint64_t st_ino;
    int64_t offset; /* the offset of the last matching descriptor, or NOT_OPEN */
};

static bool note_offset(void *arg, int fd, const char *target)
{
    struct search *s = arg;
    int64_t offset = target[0] == '/' ? offset_of(s->thread, fd, s->st_ino) : NOT_OPEN;
    s->offset = offset == NOT_OPEN ? s->offset : offset;
    return true;
}

struct descriptor descriptor_find(pid_t thread, uint64_t st_ino, bool is_asked_by_it)
{
    struct descriptor d = find_by_call(thread, is_asked_by_it ? ANY_FILE : st_ino);
    if (d.offset == NOT_OPEN) {
        struct search s = { thread, st_ino, .offset = NOT_OPEN };
        process_each_descriptor(thread, SEARCHED_MAX, note_offset, &s);
        d.offset = s.offset;
    }
    return d;
}

/* ---- searching for other writers of a file --------------------------------------------------- */

/* Limits on one search for a writer: DESCRIPTORS_MAX descriptors in each process, and INSPECTED_MAX
 * inspected files in total. */
enum { DESCRIPTORS_MAX = 1024, INSPECTED_MAX = 128 };

struct writer_search {
    const struct proc_query *query;
    pid_t process; /* the process that is being searched */
    int inspected;
    int found; /* WRITER_ bits */
    bool is_incomplete;
};

static int kind_of_writer(const struct writer_search *s, int fd)
{
    if (s->process != s->query->thread) {
        return WRITER_OTHER;
    }
    return fd == STDOUT_FILENO ? WRITER_STDOUT : fd == STDERR_FILENO ? WRITER_STDERR : WRITER_OTHER;
}

static bool note_writer(void *arg, int fd, const char *target)
{
    struct writer_search *s = arg;
    const struct proc_query *q = s->query;
    if (target[0] != '/') {
        return true;
    }
    char file[32];
    char text[512];
    snprintf(file, sizeof(file), "fdinfo/%d", fd);
    if (++s->inspected > INSPECTED_MAX) {
        s->is_incomplete = true;
        return false;
    }
    if (!process_read(s->process, file, text, sizeof(text))) {
        return true; /* the descriptor has been closed in the meantime */
    }
    const char *flags = strstr(text, "\nflags:");
    const char *ino = strstr(text, "\nino:");
    if (!flags || !ino) {
        s->is_incomplete = true;
        return false;
    }
    uint64_t st_ino = strtoull(ino + strlen("\nino:"), NULL, 10);
    bool writes = (strtoul(flags + strlen("\nflags:"), NULL, 8) & O_ACCMODE) != O_RDONLY;
    bool is_at_offset = q->kind == PROC_QUERY_HAS_WRITER || q->offset == PROC_QUERY_ANY_OFFSET ||
                        strtoll(text + strlen("pos:"), NULL, 10) == q->offset;
    if (writes && is_at_offset && (st_ino == q->st_ino || st_ino == q->former_st_ino)) {
        s->found |= kind_of_writer(s, fd);
    }
    return !(s->found & WRITER_OTHER); /* descriptors are listed in ascending order */
}

static bool search_process(void *arg, pid_t process)
{
    struct writer_search *s = arg;
    s->process = process;
    bool is_complete = process_count_descriptors(process) <= DESCRIPTORS_MAX &&
                       process_each_descriptor(process, DESCRIPTORS_MAX, note_writer, s);
    s->is_incomplete = s->is_incomplete || (!is_complete && process_is_alive(process));
    return s->found == 0 && !s->is_incomplete;
}

int descriptor_find_writers(const struct proc_query *query)
{
    struct writer_search s = { .query = query };
    if (search_process(&s, query->thread) && query->kind == PROC_QUERY_HAS_WRITER &&
        !process_each_child(query->thread, search_process, &s)) {
        s.is_incomplete = true;
    }
    return s.found == 0 && s.is_incomplete ? PROC_QUERY_UNKNOWN : s.found;
}
