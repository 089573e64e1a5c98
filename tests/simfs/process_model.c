/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/process_model.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "common/process.h"
#include "common/xalloc.h"
#include "fusefs/runtime/submounts.h"
#include "tests/simfs/calls.h"
#include "tests/simfs/device.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/timeline.h"

#define SIGNAL_BIT(signal) (1ULL << ((signal)-1))

/* No real process has such a number. */
enum { FIRST_PID = 5000000, PROCESSES_MAX = 256 };

static struct process all[PROCESSES_MAX];
static int count;

struct process *process_new(struct machine *m)
{
    struct process *p = &all[count];
    *p = (struct process){ .pid = FIRST_PID + count++, .machine = m };
    return p;
}

struct process *process_current(void)
{
    return fiber_context();
}

static struct process *find(pid_t pid)
{
    return pid >= FIRST_PID && pid < FIRST_PID + count ? &all[pid - FIRST_PID] : NULL;
}

bool process_read(pid_t pid, const char *file, char *out, size_t size)
{
    const struct process *p = find(pid);
    int fd;
    int64_t offset;
    uint64_t number;
    if (!p || p->has_ended) {
        return false;
    }
    if (sscanf(file, "fdinfo/%d", &fd) == 1) {
        bool is_open = call_find_file(p, fd, &offset, &number);
        snprintf(out, size, "pos:\t%lld\nflags:\t02\nmnt_id:\t1\nino:\t%llu\n", (long long)offset,
                 (unsigned long long)number);
        return is_open;
    }
    if (strcmp(file, "status") == 0) {
        snprintf(out, size, "Name:\tsim\nSigPnd:\t%016llx\nSigCgt:\t%016llx\n",
                 (unsigned long long)p->signals, (unsigned long long)~SIGNAL_BIT(SIGKILL));
        return true;
    }
    snprintf(out, size, "%ld 0x%x 0x0 0x0 0x0 0x0 0x0 0x0 0x0", p->syscall, (unsigned)p->fd);
    return strcmp(file, "syscall") == 0;
}

void process_signal(struct process *p, int signal)
{
    p->signals |= SIGNAL_BIT(signal);
    p->is_killed = p->is_killed || signal == SIGKILL;
    timeline_note("%5d  signal %d", p->pid, signal);
    device_interrupt(p);
}

bool process_asks(const struct process *p)
{
    /* The daemon cannot tell which signal a hidden process has got. */
    return p->signals & ~(p->is_hidden ? 0 : SIGNAL_BIT(SIGCHLD));
}

struct process *process_any_program(void)
{
    struct process *p = &all[chance_below(count)];
    return p->is_program && !p->has_ended ? p : NULL;
}

pid_t process_of_thread(pid_t thread)
{
    return thread;
}

/* The simulated processes have no supplementary groups. */
bool process_is_in_group(pid_t pid, gid_t group)
{
    (void)pid;
    (void)group;
    return false;
}

/* The simulated processes keep the capabilities of their users. */
bool process_overrides_permissions(pid_t pid)
{
    return find(pid);
}

/* No simulated user but root has capabilities, and the mount does not ask about root. */
unsigned process_overridden_bits(pid_t pid)
{
    (void)pid;
    return 0;
}

/* The simulated processes have nothing mounted inside the tree. */
enum submounts submounts_look(pid_t thread, dev_t device, const char *dir)
{
    (void)device;
    (void)dir;
    return find(thread) ? SUBMOUNTS_NONE : SUBMOUNTS_UNKNOWN;
}

dev_t submounts_device_at(const char *mountpoint)
{
    (void)mountpoint;
    return 1;
}

bool process_is_alive(pid_t pid)
{
    const struct process *p = find(pid);
    return p && !p->has_ended;
}

uint64_t process_own_namespace(const char *kind)
{
    (void)kind;
    return 0;
}

bool process_is_named(pid_t pid, const char *name)
{
    (void)pid;
    (void)name;
    return false;
}

bool process_read_stat(pid_t pid, struct process_stat *out)
{
    (void)pid;
    (void)out;
    return false;
}

bool process_each_descriptor(pid_t pid, int most, process_descriptor_fn see, void *arg)
{
    const struct process *p = find(pid);
    bool goes_on = p && (!p->has_inotify || see(arg, FILES_MAX, "anon_inode:inotify"));
    for (int fd = 0; goes_on && fd < FILES_MAX && fd < most; fd++) {
        int64_t offset;
        uint64_t number;
        goes_on = !call_find_file(p, fd, &offset, &number) || see(arg, fd, "/");
    }
    return p;
}

int process_count_descriptors(pid_t pid)
{
    (void)pid;
    return 0;
}

/* The opener's own descriptor stands for those of its children. */
bool process_each_child(pid_t pid, bool (*see)(void *arg, pid_t child), void *arg)
{
    (void)see;
    (void)arg;
    return find(pid);
}

uid_t __wrap_geteuid(void);

/* Returns root, so that a seed takes the same steps whoever runs it. */
uid_t __wrap_geteuid(void)
{
    return 0;
}
