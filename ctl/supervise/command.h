/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SUPERVISE_COMMAND_H
#define CTL_SUPERVISE_COMMAND_H

/*
 * Supervises a command or script, for all subcommands. This module starts the command, passes signals and the terminal on, and
 * ends the command's processes (pgroups.h) when core/ending.h says so. The module makes no call on a mount.
 *
 *      command_start;  while (command_step) { command_poll; command_pass_signals; }  command_finish
 */
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>

#include "ctl/base/child.h"
#include "ctl/core/ending.h"
#include "ctl/supervise/pgroups.h"
#include "ctl/supervise/terminal.h"

/* command.c has the rules of each. */
enum command_kind {
    COMMAND_HOLDER, /* of lock and consume */
    COMMAND_SERVER, /* of register */
    COMMAND_MEMBER, /* of barrier */
    COMMAND_RELOAD, /* of follow */
    COMMAND_SCRIPT, /* --render, --check and --verify */
    COMMAND_HEALTH, /* --health, and --verify of a service that may still be starting */
};

struct command_job {
    enum command_kind kind;
    const char *name; /* for messages */
    char *const *argv;
    int fds[3];                /* standard input, output and error; -1 inherits one */
    int64_t timeout_ms;        /* may be CTL_NEVER */
    const struct lease *lease; /* of a COMMAND_HOLDER */
    int64_t linger_ms;         /* for what a COMMAND_HOLDER leaves running */
};

struct command_result {
    int status; /* like a shell's $?; CHILD_RUNNING if the wait was given up before the command ended */
    enum ending_cause cause;
    int keyboard_signal; /* SIGINT or SIGQUIT, if the command alone got that from the terminal; or 0 */
    bool was_denied;           /* a process could not be signalled; a message has said so */
    bool has_survivor;         /* the wait was given up, and a process still runs */
};

/* A stop signal on its way to the jobs that a shell of the command waits for. */
struct command_spread {
    int number;
    bool is_first; /* the jobs get only a repeated one */
    int looks_left;
    int64_t due_ms; /* of the next look, or CTL_NEVER */
};

struct command {
    enum command_kind kind;
    const char *name;
    struct child child;
    struct pgroups groups;
    struct terminal terminal;
    struct ending ending;
    struct command_result result;
    int stop_signal;     /* the last SIGTERM or SIGINT that was passed on; 0: none */
    int64_t stopped_ms;  /* when the first was */
    bool wants_terminal; /* stopped until zkfsctl is in the foreground */
    struct command_spread spread;
    int64_t interrupted_until_ms; /* until when a failure is put down to the keyboard_signal */
    int64_t handled_ms;           /* from when a success means that it has handled ^C; 0: never */
    int64_t exited_ms;            /* 0: still running */
    int64_t gather_ms;            /* when to gather a foreground command's groups again */
    int64_t resumed_ms;           /* the last SIGCONT after a stop for the terminal */
    int64_t recheck_ms;           /* when to look for a stopped member, or CTL_NEVER */
    int64_t probe_ms;             /* when to look for one of another user, or CTL_NEVER */
    int64_t home_resume_ms;       /* when to undo a ^Z in the home group, or CTL_NEVER */
};

int command_start(struct command *c, const struct command_job *job);

/* Does what is due. False: the wait is over, and command_finish must follow. */
bool command_step(struct command *c);

/* Passes on a signal that zkfsctl has received. SIGNALS_SUSPEND_KEY may stop the caller. */
void command_signal(struct command *c, int number);
/* Passes on all that signals_take returns. */
void command_pass_signals(struct command *c);

/* Waits like signals_poll, for at most 6 descriptors, and no longer than until the next command_step is due. */
void command_poll(const struct command *c, struct pollfd *fds, int count, int64_t deadline_ms);

/* Forgets the command. The first zkfsctl process must then give the result's keyboard_signal to signals_share_keyboard. */
struct command_result command_finish(struct command *c);

/* Passes signals on until the wait is over, and does both of the above. Returns the status. */
int command_wait(struct command *c);

#endif
