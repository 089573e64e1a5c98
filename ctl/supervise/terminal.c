/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/supervise/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "ctl/base/child.h"
#include "ctl/base/files.h"

static int open_terminal(void)
{
    return open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
}

bool terminal_exists(void)
{
    int tty = open_terminal();
    files_close(tty);
    return tty >= 0;
}

/* ---- the sentinel ---------------------------------------------------------------------------- */

static bool is_reported(const struct signalfd_siginfo *info)
{
    if (info->ssi_signo == SIGINT || info->ssi_signo == SIGQUIT) {
        return info->ssi_code == SI_KERNEL;
    }
    return (pid_t)info->ssi_pid != getppid();
}

/* Runs the process that reports the terminal's signals to zkfsctl. All signals stay blocked, so
 * that a signal meant for the command does not kill this process. */
static _Noreturn void be_sentinel(int link)
{
    static const int watched[] = { SIGINT, SIGQUIT, SIGTSTP, SIGTTIN, SIGTTOU };
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof(watched) / sizeof(watched[0]); i++) {
        sigaddset(&set, watched[i]);
    }
    struct pollfd fds[] = { { .fd = link, .events = POLLIN },
                            { .fd = signalfd(-1, &set, SFD_NONBLOCK), .events = POLLIN } };
    while (!fds[0].revents) {
        poll(fds, 2, -1);
        for (struct signalfd_siginfo info; read(fds[1].fd, &info, sizeof(info)) > 0;) {
            const char number = (char)info.ssi_signo;
            if (is_reported(&info)) {
                send(link, &number, 1, MSG_DONTWAIT | MSG_NOSIGNAL);
            }
        }
    }
    _exit(0);
}

void terminal_open(struct terminal *t, pid_t group)
{
    int link[2];
    *t = (struct terminal){ .group = group, .link = -1 };
    if (!terminal_exists() || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, link) != 0) {
        return;
    }
    pid_t pid = child_fork_helper();
    if (pid == 0) {
        close(link[0]);
        be_sentinel(link[1]);
    }
    close(link[1]);
    if (pid < 0) {
        close(link[0]);
        return;
    }
    setpgid(pid, group);
    t->sentinel = pid;
    t->link = link[0];
}

int terminal_take_signal(struct terminal *t)
{
    char number = 0;
    if (t->link >= 0 && recv(t->link, &number, 1, MSG_DONTWAIT) == 0) {
        close(t->link);
        t->link = -1;
        t->sentinel = 0;
    }
    return number;
}

void terminal_end_sentinel(const struct terminal *t)
{
    if (t->sentinel) {
        shutdown(t->link, SHUT_WR);
        kill(t->sentinel, SIGCONT);
    }
}

void terminal_close(struct terminal *t)
{
    terminal_take_back(t);
    terminal_end_sentinel(t);
    files_close(t->link);
}

/* ---- the foreground -------------------------------------------------------------------------- */

/* Makes the group the terminal's foreground group. SIGTTOU is blocked, because tcsetpgrp raises it
 * if the caller is in the background. */
static bool set_foreground(int tty, pid_t group)
{
    sigset_t ttou;
    sigset_t before;
    sigemptyset(&ttou);
    sigaddset(&ttou, SIGTTOU);
    sigprocmask(SIG_BLOCK, &ttou, &before);
    bool is_set = tcsetpgrp(tty, group) == 0;
    sigprocmask(SIG_SETMASK, &before, NULL);
    return is_set;
}

bool terminal_is_with(pid_t group)
{
    int tty = open_terminal();
    bool is_foreground = tty >= 0 && tcgetpgrp(tty) == group;
    files_close(tty);
    return is_foreground;
}

bool terminal_give(struct terminal *t)
{
    int tty = open_terminal();
    pid_t foreground = tty < 0 ? -1 : tcgetpgrp(tty);
    bool is_given = foreground == t->group ||
                    (foreground == child_home_group() && set_foreground(tty, t->group));
    files_close(tty);
    t->was_given = t->was_given || is_given;
    return is_given;
}

bool terminal_take_back(struct terminal *t)
{
    int tty = t->was_given ? open_terminal() : -1;
    pid_t foreground = tty < 0 ? -1 : tcgetpgrp(tty);
    /* If the command is a shell, it may have given the terminal to one of its jobs, and that job
     * may have been killed with the shell. */
    bool is_abandoned = foreground > 1 && kill(-foreground, 0) != 0 && errno == ESRCH;
    bool is_taken =
        (foreground == t->group || is_abandoned) && set_foreground(tty, child_home_group());
    files_close(tty);
    t->was_given = t->was_given && !is_taken;
    return is_taken;
}
