/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SUPERVISE_COMMAND_H
#define CTL_SUPERVISE_COMMAND_H

/*
 * Supervises a user's command or script, for all subcommands. This module starts the command,
 * forwards signals to it, and gives it the terminal. It terminates the command's processes
 * (pgroups.h) when core/ending.h decides so. The module never accesses a mount.
 *
 * After command_start, call command_poll and command_pass_signals for as long as command_step
 * returns true. Then call command_finish.
 */
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>

#include "ctl/base/child.h"
#include "ctl/core/ending.h"
#include "ctl/supervise/pgroups.h"
#include "ctl/supervise/terminal.h"

/* The kinds of supervised command. The table rules_of in command.c defines how each kind is
 * terminated. */
enum command_kind {
    COMMAND_HOLDER, /* the command of lock or consume, which runs under a lock */
    COMMAND_SERVER, /* the command of `zkfsctl register` */
    COMMAND_MEMBER, /* the command of `zkfsctl barrier` */
    COMMAND_RELOAD, /* the reload command of `zkfsctl follow` */
    COMMAND_SCRIPT, /* the script of --render, --check or --verify */
    COMMAND_HEALTH, /* the script of --health, or of --verify while a service may be starting */
};

struct command_job {
    enum command_kind kind;
    const char *name; /* the command's name in messages */
    char *const *argv;
    int fds[3];                /* standard input, output and error; -1 means inherited */
    int64_t timeout_ms;        /* may be CTL_NEVER */
    const struct lease *lease; /* the lock's lease; only for COMMAND_HOLDER */
    int64_t linger_ms;         /* how long the processes left behind by a COMMAND_HOLDER may run */
};

struct command_result {
    int status; /* like a shell's $?, or CHILD_RUNNING if zkfsctl gave up waiting for the command */
    enum ending_cause cause;
    /* SIGINT or SIGQUIT if the terminal sent it only to the command; otherwise 0. It is also 0 if
     * the command of lock, consume, register or barrier has handled the signal (handled_ms). */
    int keyboard_signal;
    bool was_denied;   /* a process could not be signalled, and a warning was printed */
    bool has_survivor; /* zkfsctl gave up waiting while a process was still running */
};

/* The state for forwarding a termination signal to jobs in other process groups, when a shell
 * within the command is waiting for those jobs. */
struct command_spread {
    int number;
    bool is_first; /* this is the first signal; the jobs receive only a repeated signal */
    int looks_left;
    int64_t due_ms; /* when to check for such jobs next, or CTL_NEVER */
};

struct command {
    enum command_kind kind;
    const char *name;
    struct child child;
    struct pgroups groups;
    struct terminal terminal;
    struct ending ending;
    struct command_result result;
    int stop_signal;     /* the last SIGTERM or SIGINT that was forwarded, or 0 */
    int64_t stopped_ms;  /* when the first SIGTERM or SIGINT was forwarded */
    bool wants_terminal; /* the command is stopped until zkfsctl is in the foreground */
    struct command_spread spread;
    /* Until this time, a failure of the command is attributed to keyboard_signal. */
    int64_t interrupted_until_ms;
    /* A successful exit after this time means that the command handled ^C; 0 if no key was
     * pressed. */
    int64_t handled_ms;
    int64_t exited_ms; /* when the command exited, or 0 while it runs */
    int64_t gather_ms; /* when to scan /proc again for the process groups of a foreground command */
    /* When the checks for stopped processes last began, normally as the command was continued. */
    int64_t resumed_ms;
    /* When to check for a stopped process in the command's group, or CTL_NEVER. */
    int64_t recheck_ms;
    /* When to check for a stopped process that belongs to another user, or CTL_NEVER. */
    int64_t probe_ms;
    /* When to continue zkfsctl's own process group after a ^Z, or CTL_NEVER. */
    int64_t home_resume_ms;
};

int command_start(struct command *c, const struct command_job *job);

/* Performs the supervision work that is due. Returns false when there is nothing left to wait for;
 * the caller must then call command_finish. */
bool command_step(struct command *c);

/* Handles a signal that zkfsctl has received, usually by forwarding it to the command.
 * SIGNALS_TERMINAL_NEEDED is never forwarded, and only SIGTERM and SIGINT are forwarded after the
 * command has exited. SIGNALS_SUSPEND_KEY may suspend the caller, and is not forwarded to a
 * COMMAND_HOLDER. */
void command_signal(struct command *c, int number);
/* Calls command_signal for each pending signal from signals_take. */
void command_pass_signals(struct command *c);

/* Waits like signals_poll for at most 6 descriptors, but returns early when the next call of
 * command_step is due. */
void command_poll(const struct command *c, struct pollfd *fds, int count, int64_t deadline_ms);

/* Releases the command's resources and returns its result. The original zkfsctl process must then
 * pass the result's keyboard_signal to signals_share_keyboard. */
struct command_result command_finish(struct command *c);

/* Supervises the command until it is over, and then calls command_finish and
 * signals_share_keyboard. Returns the command's exit status. */
int command_wait(struct command *c);

#endif
