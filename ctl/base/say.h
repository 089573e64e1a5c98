/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_SAY_H
#define CTL_BASE_SAY_H

/* Prints messages on standard error. Control characters other than newline and tab are escaped,
 * since names and error texts can come from other hosts. */
#include <stdbool.h>

void say(const char *format, ...) __attribute__((format(printf, 1, 2)));

bool say_has_terminal(void);
/* Prints what a command is waiting for, but only if standard error is a terminal. The same message
 * is not printed twice in a row. */
void say_waiting(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints "cannot VERB PATH: REASON", unless `err` is -EINTR or the previous message was identical.
 * If access was denied, the reason comes from denial_describe. Returns CTL_EXIT_UNAVAILABLE. */
int say_cannot(const char *verb, const char *path, int err);

/* Returns a description of the negative error number: its specific meaning on a zkfs mount if it
 * has one, and otherwise the text of strerror. */
const char *say_reason(int err);

#endif
