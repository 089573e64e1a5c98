/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/supervise/pgroups.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/process.h"
#include "ctl/base/child.h"

/* Limits the rounds of pgroups_freeze, because a process that cannot be stopped could create new
 * groups forever. */
enum { FREEZE_ROUNDS_MAX = 4 };

enum pgroup_mark {
    PGROUP_UNMARKED, /* the group was not yet known when the termination signal arrived */
    /* The group was known when the termination signal arrived, and has not received it yet. */
    PGROUP_OWED,
    PGROUP_SIGNALLED,
};

struct pgroup {
    pid_t id;
    /* When a process of this group was last seen with a parent in another group of the command. */
    int64_t seen_ms;
    enum pgroup_mark mark;
};

struct process {
    pid_t pid;
    pid_t group;
    pid_t parent;
    pid_t parent_group;
    char state;
    int64_t started_ms;
};

/* ---- /proc ----------------------------------------------------------------------------------- */

static bool read_process(pid_t pid, struct process *out)
{
    struct process_stat found;
    if (!process_read_stat(pid, &found)) {
        return false;
    }
    *out = (struct process){ .pid = pid,
                             .group = found.group,
                             .parent = found.parent,
                             .state = found.state,
                             .started_ms = found.started_ms };
    out->parent_group = out->parent > 0 ? getpgid(out->parent) : -1;
    return true;
}

/* Reads all processes from /proc into `table`, an array of struct process. Returns their number. */
static size_t read_processes(struct buf *table)
{
    DIR *proc = opendir("/proc");
    if (!proc) {
        return 0;
    }
    for (const struct dirent *e; (e = readdir(proc)) != NULL;) {
        struct process p;
        if (read_process((pid_t)strtol(e->d_name, NULL, 10), &p)) {
            buf_append(table, &p, sizeof(p));
        }
    }
    closedir(proc);
    return table->len / sizeof(struct process);
}

/* Returns true if the process is a known shell. Only a shell's jobs are signalled. Any other
 * program that survives SIGINT while it waits has a handler, and has moved its job to another group
 * to protect it from ^C. */
static bool is_shell(pid_t pid)
{
    static const char *const shells[] = { "sh",  "ash",   "bash", "busybox", "dash",
                                          "ksh", "ksh93", "mksh", "zsh" };
    char path[32];
    char program[PATH_MAX] = "";
    snprintf(path, sizeof(path), "/proc/%d/exe", (int)pid);
    const char *slash =
        readlink(path, program, sizeof(program) - 1) > 0 ? strrchr(program, '/') : NULL;
    for (size_t i = 0; slash && i < sizeof(shells) / sizeof(shells[0]); i++) {
        if (strcmp(slash + 1, shells[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_blocked_in_wait(pid_t pid)
{
    char function[32];
    return process_read(pid, "wchan", function, sizeof(function)) &&
           strcmp(function, "do_wait") == 0;
}

/* Returns true if the process is waiting in sigwait. This needs its own test, because /proc does
 * not show the awaited signals as blocked. */
static bool is_in_sigwait(pid_t pid)
{
    char function[64];
    return process_read(pid, "wchan", function, sizeof(function)) &&
           strstr(function, "sigtimedwait");
}

enum disposition {
    DISPOSITION_UNKNOWN,
    DISPOSITION_DEFAULT,
    DISPOSITION_IGNORED,
    DISPOSITION_CAUGHT,
    DISPOSITION_BLOCKED, /* blocked, and neither ignored nor caught */
};

static bool has_signal(const char *status, const char *field, int number)
{
    const char *line = strstr(status, field);
    return line && (strtoull(line + strlen(field), NULL, 16) >> (number - 1) & 1) != 0;
}

static enum disposition read_disposition(pid_t pid, int number)
{
    char status[4096];
    if (!process_read(pid, "status", status, sizeof(status)) || !strstr(status, "\nSigCgt:")) {
        return DISPOSITION_UNKNOWN;
    }
    if (has_signal(status, "\nSigIgn:", number)) {
        return DISPOSITION_IGNORED;
    }
    if (has_signal(status, "\nSigCgt:", number)) {
        return DISPOSITION_CAUGHT;
    }
    return has_signal(status, "\nSigBlk:", number) ? DISPOSITION_BLOCKED : DISPOSITION_DEFAULT;
}

static bool ignores(pid_t pid, int number)
{
    enum disposition d = read_disposition(pid, number);
    return d == DISPOSITION_UNKNOWN || d == DISPOSITION_IGNORED;
}

static bool is_of_other_user(pid_t pid)
{
    char path[32];
    struct stat st;
    snprintf(path, sizeof(path), "/proc/%d", (int)pid);
    return stat(path, &st) == 0 && st.st_uid != geteuid();
}

/* ---- the set --------------------------------------------------------------------------------- */

void pgroups_init(struct pgroups *g, pid_t own)
{
    *g = (struct pgroups){ .own = own };
}

void pgroups_fini(struct pgroups *g)
{
    buf_fini(&g->others);
}

static size_t count_others(const struct pgroups *g)
{
    return g->others.len / sizeof(struct pgroup);
}

static struct pgroup *get_other(const struct pgroups *g, size_t index)
{
    return (struct pgroup *)g->others.data + index;
}

static void drop_other(struct pgroups *g, size_t index)
{
    *get_other(g, index) = *get_other(g, count_others(g) - 1);
    g->others.len -= sizeof(struct pgroup);
}

static struct pgroup *find_other(const struct pgroups *g, pid_t id)
{
    for (size_t i = 0; i < count_others(g); i++) {
        if (get_other(g, i)->id == id) {
            return get_other(g, i);
        }
    }
    return NULL;
}

static bool has_group(const struct pgroups *g, pid_t id)
{
    return id > 0 && (id == g->own || find_other(g, id));
}

/* Adds the process's group to the set, and returns true if the group is new. zkfsctl's own groups,
 * which the process may have joined, are never added. Group 1 is excluded too, because kill treats
 * -1 as all processes. */
static bool add_group_of(struct pgroups *g, const struct process *p, int64_t now_ms)
{
    if (p->group == p->parent_group || p->group <= 1 || p->group == g->own ||
        p->group == getpgrp() || p->group == child_home_group()) {
        return false;
    }
    struct pgroup *known = find_other(g, p->group);
    if (known) {
        known->seen_ms = now_ms;
        return false;
    }
    const struct pgroup added = { .id = p->group, .seen_ms = now_ms };
    buf_append(&g->others, &added, sizeof(added));
    return true;
}

bool pgroups_gather(struct pgroups *g)
{
    struct buf table = BUF_EMPTY;
    size_t count = read_processes(&table);
    const struct process *all = (const struct process *)table.data;
    size_t known = count_others(g);
    int64_t now_ms = clock_boot_ms();
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (size_t i = 0; i < count; i++) {
            if (has_group(g, all[i].parent_group) && add_group_of(g, &all[i], now_ms)) {
                has_grown = true;
            }
        }
    }
    g->denied = 0;
    for (size_t i = 0; i < count; i++) {
        if (has_group(g, all[i].group) && all[i].state != 'Z' && kill(all[i].pid, 0) != 0 &&
            errno == EPERM) {
            g->denied = all[i].pid;
        }
    }
    buf_fini(&table);
    return count_others(g) > known;
}

void pgroups_gather_orphans(struct pgroups *g, int64_t since_ms)
{
    struct buf table = BUF_EMPTY;
    size_t count = read_processes(&table);
    const struct process *all = (const struct process *)table.data;
    for (size_t i = 0; i < count; i++) {
        if (all[i].parent == getpid() && all[i].started_ms >= since_ms &&
            getsid(all[i].pid) == getsid(0) && !child_is_known(all[i].pid)) {
            add_group_of(g, &all[i], clock_boot_ms());
        }
    }
    buf_fini(&table);
}

void pgroups_forget(struct pgroups *g, int64_t before_ms, bool keeps_marked)
{
    for (size_t i = count_others(g); i-- > 0;) {
        const struct pgroup *other = get_other(g, i);
        if (other->seen_ms < before_ms && (!keeps_marked || other->mark == PGROUP_UNMARKED)) {
            drop_other(g, i);
        }
    }
}

/* Signals the group, and returns true if it still has a process. kill fails with EPERM only if it
 * could signal no process of the group. */
static bool signal_group(struct pgroups *g, pid_t id, int number)
{
    if (kill(-id, number) == 0) {
        return true;
    }
    if (errno == EPERM && !g->denied) {
        g->denied = id;
    }
    return errno != ESRCH;
}

void pgroups_signal_others(struct pgroups *g, int number)
{
    /* Signal children before their parents, because su stops itself if it finds its child
     * stopped. */
    for (size_t i = count_others(g); i-- > 0;) {
        if (!signal_group(g, get_other(g, i)->id, number)) {
            drop_other(g, i);
        }
    }
}

void pgroups_signal_own(struct pgroups *g, int number)
{
    if (g->own && !signal_group(g, g->own, number)) {
        g->own = 0;
    }
}

bool pgroups_signal(struct pgroups *g, int number)
{
    pgroups_signal_others(g, number);
    pgroups_signal_own(g, number);
    return g->own || count_others(g) > 0;
}

void pgroups_freeze(struct pgroups *g)
{
    int rounds = 0;
    do {
        pgroups_signal_own(g, SIGSTOP);
        pgroups_signal_others(g, SIGSTOP);
    } while (pgroups_gather(g) && ++rounds < FREEZE_ROUNDS_MAX);
}

void pgroups_owe_stop(struct pgroups *g)
{
    for (size_t i = 0; i < count_others(g); i++) {
        get_other(g, i)->mark = PGROUP_OWED;
    }
}

static bool has_sibling_in_further_group(const struct process *p, const struct process *all,
                                         size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (all[i].parent == p->parent && all[i].group != p->group &&
            all[i].group != p->parent_group) {
            return true;
        }
    }
    return false;
}

/* Returns the group of `p` if that group is PGROUP_OWED and is the only job of a waiting shell that
 * has already received the signal. Otherwise returns NULL. */
static struct pgroup *find_awaited(const struct pgroups *g, const struct process *p,
                                   const struct process *all, size_t count, int number)
{
    struct pgroup *other = find_other(g, p->group);
    const struct pgroup *above = find_other(g, p->parent_group);
    /* The parent must be signalled first. A script would continue if its child got the signal
     * before it. */
    bool has_parent_had_it = above ? above->mark != PGROUP_OWED : p->parent_group == g->own;
    bool is_awaited = other && other->mark == PGROUP_OWED && has_parent_had_it &&
                      is_shell(p->parent) && is_blocked_in_wait(p->parent) &&
                      !ignores(p->parent, number) && !has_sibling_in_further_group(p, all, count);
    return is_awaited ? other : NULL;
}

bool pgroups_has_awaited(const struct pgroups *g, int number)
{
    struct buf table = BUF_EMPTY;
    size_t count = read_processes(&table);
    const struct process *all = (const struct process *)table.data;
    bool is_found = false;
    for (size_t i = 0; i < count && !is_found; i++) {
        is_found = find_awaited(g, &all[i], all, count, number) != NULL;
    }
    buf_fini(&table);
    return is_found;
}

bool pgroups_stop_awaited(struct pgroups *g, int number)
{
    struct buf table = BUF_EMPTY;
    size_t count = read_processes(&table);
    const struct process *all = (const struct process *)table.data;
    for (size_t i = 0; i < count; i++) {
        struct pgroup *other = find_awaited(g, &all[i], all, count, number);
        if (other) {
            other->mark = PGROUP_SIGNALLED;
            signal_group(g, other->id, number);
        }
    }
    buf_fini(&table);
    bool is_owed = false;
    for (size_t i = 0; i < count_others(g); i++) {
        is_owed = is_owed || get_other(g, i)->mark == PGROUP_OWED;
    }
    return is_owed;
}

bool pgroups_has_stopped(const struct pgroups *g, enum pgroups_member which)
{
    struct buf table = BUF_EMPTY;
    size_t count = read_processes(&table);
    const struct process *all = (const struct process *)table.data;
    bool is_found = false;
    for (size_t i = 0; i < count && !is_found; i++) {
        is_found = g->own && all[i].group == g->own && all[i].state == 'T' &&
                   (which == PGROUPS_ANY_USER || is_of_other_user(all[i].pid));
    }
    buf_fini(&table);
    return is_found;
}

void pgroups_signal_past_wrappers(const struct pgroups *g, pid_t pid, int number)
{
    enum disposition own = read_disposition(pid, number);
    bool is_wrapper =
        !is_in_sigwait(pid) &&
        (own == DISPOSITION_IGNORED || (own == DISPOSITION_BLOCKED && is_blocked_in_wait(pid)));
    struct buf table = BUF_EMPTY;
    size_t count = is_wrapper ? read_processes(&table) : 0;
    const struct process *all = (const struct process *)table.data;
    kill(pid, number);
    for (size_t i = 0; i < count; i++) {
        if (all[i].parent != pid || all[i].group != g->own) {
            continue;
        }
        enum disposition d = read_disposition(all[i].pid, number);
        if ((d != DISPOSITION_UNKNOWN && d != DISPOSITION_DEFAULT) || is_in_sigwait(all[i].pid)) {
            pgroups_signal_past_wrappers(g, all[i].pid, number);
        }
    }
    buf_fini(&table);
}
