/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/base/child.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "ctl/base/files.h"
#include "ctl/base/program.h"
#include "ctl/base/say.h"
#include "ctl/base/signals.h"

static struct list children = { &children, &children };
static pid_t home_group = -1;

/* Makes the kernel kill this process group when the parent dies. The kernel then closes one end of
 * the pipe first, which sends SIGKILL to the owner of the other end. */
static void arm_tripwire(const struct child *c)
{
    for (int i = 0; i < 2; i++) {
        fcntl(c->tripwire[i], F_SETOWN, -getpid());
        fcntl(c->tripwire[i], F_SETSIG, SIGKILL);
        fcntl(c->tripwire[i], F_SETFL, O_ASYNC);
    }
}

static void close_tripwire(const struct child *c)
{
    files_close(c->tripwire[0]);
    files_close(c->tripwire[1]);
}

static void forget_children(void)
{
    list_for_each (i, &children) {
        close_tripwire(list_entry(i, struct child, link));
    }
    list_init(&children);
}

int child_fork(struct child *c, bool outlives_parent)
{
    *c = (struct child){ .status = CHILD_RUNNING, .tripwire = { -1, -1 } };
    if (home_group < 0) {
        home_group = getpgrp();
    }
    if (!outlives_parent && pipe2(c->tripwire, O_CLOEXEC) != 0) {
        return -errno;
    }
    c->pid = signals_fork();
    if (c->pid < 0) {
        int err = -errno;
        close_tripwire(c);
        return err;
    }
    setpgid(c->pid, 0); /* both parent and child call this, since either may run first */
    if (c->pid > 0) {
        list_push_back(&children, &c->link);
        return 1;
    }
    if (!outlives_parent) {
        arm_tripwire(c);
        close_tripwire(c);
    }
    forget_children();
    return 0;
}

pid_t child_fork_helper(void)
{
    pid_t pid = signals_fork();
    if (pid == 0) {
        forget_children();
    }
    return pid;
}

pid_t child_home_group(void)
{
    return home_group;
}

/* Group ids below 2 are skipped: kill would treat -1 as all processes, and a group in an outer PID
 * namespace has the id 0 here. */
void child_signal_home(int number)
{
    if (home_group > 1) {
        kill(-home_group, number);
    }
}

bool child_is_known(pid_t pid)
{
    list_for_each (i, &children) {
        if (list_entry(i, struct child, link)->pid == pid) {
            return true;
        }
    }
    return false;
}

static void note_status(struct child *c, int status)
{
    if (WIFEXITED(status)) {
        c->status = WEXITSTATUS(status);
    } else if (WIFSIGNALED(status)) {
        c->died_of = WTERMSIG(status);
        c->status = CTL_EXIT_SIGNAL + c->died_of;
    } else {
        c->stopped_by = WSTOPSIG(status);
    }
}

void child_reap(void)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0;) {
        list_for_each (i, &children) {
            struct child *c = list_entry(i, struct child, link);
            if (c->pid == pid) {
                note_status(c, status);
            }
        }
    }
}

bool child_wait(struct child *c, int64_t deadline_ms)
{
    for (child_reap(); c->status == CHILD_RUNNING && clock_boot_ms() < deadline_ms; child_reap()) {
        signals_poll(NULL, 0, deadline_ms);
    }
    return c->status != CHILD_RUNNING;
}

void child_signal(const struct child *c, int number)
{
    kill(-c->pid, number);
}

void child_release(struct child *c)
{
    for (int i = 0; i < 2 && c->tripwire[i] >= 0; i++) {
        fcntl(c->tripwire[i], F_SETFL, 0);
    }
    close_tripwire(c);
    list_remove(&c->link);
}

static int check_executable(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0 || access(path, X_OK) != 0) {
        return -errno;
    }
    return S_ISREG(st.st_mode) ? 0 : -EACCES;
}

int child_check_program(const char *program)
{
    int err = -ENOENT;
    if (strchr(program, '/')) {
        err = check_executable(program);
    } else {
        const char *search = getenv("PATH");
        char *dirs = xstrdup(search ? search : "/bin:/usr/bin");
        char *rest = dirs;
        for (const char *dir; err && (dir = strsep(&rest, ":")) != NULL;) {
            char *path = xasprintf("%s/%s", dir[0] ? dir : ".", program);
            if (check_executable(path) == 0) {
                err = 0;
            }
            free(path);
        }
        free(dirs);
    }
    if (!err) {
        return 0;
    }
    say_cannot("run", program, err);
    return err == -ENOENT ? CTL_EXIT_NOT_FOUND : CTL_EXIT_CANNOT_RUN;
}
