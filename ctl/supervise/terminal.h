/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_SUPERVISE_TERMINAL_H
#define CTL_SUPERVISE_TERMINAL_H

/*
 * Shares the controlling terminal between zkfsctl's process group (the home group) and the process
 * group of a command.
 *
 * The command starts in the background, so that a pager in the home group keeps the keyboard. When
 * a process needs the terminal, the kernel signals its whole group, but the command may block that
 * signal, as runuser does. So zkfsctl puts an idle process, the sentinel, into the command's group
 * to report these signals. Without a controlling terminal there is no sentinel.
 */
#include <stdbool.h>
#include <sys/types.h>

struct terminal {
    pid_t group;    /* the command's process group */
    pid_t sentinel; /* the process that reports the terminal's signals, or 0 */
    int link;       /* the socket to the `sentinel` process, or -1 */
    bool was_given; /* the command was given the terminal, and it has not been taken back */
};

bool terminal_exists(void);

/* Starts the sentinel, a process that reports the terminal's signals, in the given process group.
 * Does nothing if there is no terminal. The command must not run before this function returns. */
void terminal_open(struct terminal *t, pid_t group);

/* Takes the terminal back from the command, and makes the process t->sentinel exit. */
void terminal_close(struct terminal *t);

/* Returns the next signal that the process t->sentinel has received in the command's group, or 0.
 * SIGTTIN, SIGTTOU and SIGTSTP are returned unless the caller sent them. SIGINT and SIGQUIT are
 * returned only if they came from the keyboard. t->link becomes readable when a signal is
 * available. */
int terminal_take_signal(struct terminal *t);

/* Makes the process t->sentinel send its pending signals and exit. terminal_take_signal then sets
 * t->sentinel to 0. */
void terminal_end_sentinel(const struct terminal *t);

bool terminal_is_with(pid_t group);

/* Puts the command's process group in the foreground, if zkfsctl's own group is there now. Returns
 * true if the command's group is in the foreground afterwards. */
bool terminal_give(struct terminal *t);

/* Puts zkfsctl's own process group back in the foreground, if the command has the terminal. Returns
 * true if the foreground group changed. */
bool terminal_take_back(struct terminal *t);

#endif
