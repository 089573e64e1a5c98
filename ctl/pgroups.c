/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/pgroups.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/process.h"
#include "ctl/child.h"

/* A member that cannot be stopped could start new groups without end. */
enum { FREEZE_ROUNDS_MAX = 4 };

struct pgroup {
    pid_t id;
    int64_t seen_ms; /* when a member last had its parent in another group of the command */
};

struct process {
    pid_t pid;
    pid_t group;
    pid_t parent_group;
    char state;
};

/* ---- /proc ------------------------------------------------------------------------------------------------------------- */

static bool read_process(pid_t pid, struct process *out)
{
    char text[256];
    char *rest = process_read(pid, "stat", text, sizeof(text)) ? strrchr(text, ')') : NULL;
    if (!rest || strlen(rest) < strlen(") S 1 1")) {
        return false;
    }
    *out = (struct process){ .pid = pid, .state = rest[2] };
    pid_t parent = (pid_t)strtol(rest + 3, &rest, 10);
    out->group = (pid_t)strtol(rest, NULL, 10);
    out->parent_group = parent > 0 ? getpgid(parent) : -1;
    return true;
}

/* Fills table with an array of struct process, and returns their number. */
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

/* ---- the set ----------------------------------------------------------------------------------------------------------- */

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

/* Returns whether the process adds a group. It may have joined one of zkfsctl's, and kill takes -1 for all processes. */
static bool add_group_of(struct pgroups *g, const struct process *p, int64_t now_ms)
{
    if (p->group == p->parent_group || !has_group(g, p->parent_group) || p->group <= 1 ||
        p->group == g->own || p->group == getpgrp() || p->group == child_home_group()) {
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
            has_grown = add_group_of(g, &all[i], now_ms) || has_grown;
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

void pgroups_forget(struct pgroups *g, int64_t before_ms)
{
    for (size_t i = count_others(g); i-- > 0;) {
        if (get_other(g, i)->seen_ms < before_ms) {
            drop_other(g, i);
        }
    }
}

/* Returns whether the group has a process. kill fails with EPERM only if it reaches no member. */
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
    /* Children come first: su stops itself if it finds its child stopped. */
    for (size_t i = count_others(g); i-- > 0;) {
        if (!signal_group(g, get_other(g, i)->id, number)) {
            drop_other(g, i);
        }
    }
}

static void signal_own(struct pgroups *g, int number)
{
    if (g->own && !signal_group(g, g->own, number)) {
        g->own = 0;
    }
}

bool pgroups_signal(struct pgroups *g, int number)
{
    pgroups_signal_others(g, number);
    signal_own(g, number);
    return g->own || count_others(g) > 0;
}

void pgroups_freeze(struct pgroups *g)
{
    int rounds = 0;
    do {
        signal_own(g, SIGSTOP);
        pgroups_signal_others(g, SIGSTOP);
    } while (pgroups_gather(g) && ++rounds < FREEZE_ROUNDS_MAX);
}

bool pgroups_has_stopped_member(const struct pgroups *g)
{
    struct buf table = BUF_EMPTY;
    size_t count = read_processes(&table);
    const struct process *all = (const struct process *)table.data;
    bool is_found = false;
    for (size_t i = 0; i < count && !is_found; i++) {
        is_found = g->own && all[i].group == g->own && all[i].state == 'T';
    }
    buf_fini(&table);
    return is_found;
}
