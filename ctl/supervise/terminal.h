/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SUPERVISE_TERMINAL_H
#define CTL_SUPERVISE_TERMINAL_H

/*
 * Shares the controlling terminal between zkfsctl's process group, the home group, and a command's.
 *
 * The command starts in the background, so that a pager in the home group keeps the keyboard. The kernel signals the whole group
 * of a process that needs the terminal, and the command itself may block that signal, as runuser does. So an idle process in the
 * group, the sentinel, reports the terminal's signals. Without a controlling terminal there is no sentinel.
 */
#include <stdbool.h>
#include <sys/types.h>

struct terminal {
    pid_t group;    /* the command's */
    pid_t sentinel; /* 0: none is running */
    int link;       /* to the sentinel; -1: none */
    bool was_given; /* to the command, and not taken back */
};

bool terminal_exists(void);

/* Starts the sentinel in the group, if there is a terminal. The command must not run before this returns. */
void terminal_open(struct terminal *t, pid_t group);

/* Takes the terminal back, and closes the link, which ends the sentinel. */
void terminal_close(struct terminal *t);

/* Returns the next signal that the sentinel has reported, or 0: SIGTTIN, SIGTTOU or SIGTSTP from any process but the caller, or
 * SIGINT or SIGQUIT from the keyboard. link becomes readable when there is one. */
int terminal_take_signal(struct terminal *t);

/* Tells the sentinel to report its pending signals, and to exit. terminal_take_signal then sets sentinel to 0. */
void terminal_end_sentinel(const struct terminal *t);

bool terminal_is_with(pid_t group);

/* Puts the command's group in the foreground, if the home group is there. Returns whether the command's now is. */
bool terminal_give(struct terminal *t);

/* Puts the home group in the foreground, if the command has the terminal. Returns whether the foreground has changed. */
bool terminal_take_back(struct terminal *t);

#endif
