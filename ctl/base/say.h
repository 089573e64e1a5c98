/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_SAY_H
#define CTL_BASE_SAY_H

/* Messages on standard error. Control characters are escaped, since names and errors come from other hosts. */
#include <stdbool.h>

void say(const char *format, ...) __attribute__((format(printf, 1, 2)));

bool say_has_terminal(void);
/* Says what a command waits for, but only on a terminal, and not twice in a row. */
void say_waiting(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints "cannot VERB PATH: REASON", only once for consecutive retries. A denial is explained (denial.h).
 * Returns CTL_EXIT_UNAVAILABLE. */
int say_cannot(const char *verb, const char *path, int err);

/* strerror of -err, or what the error means on a mount. */
const char *say_reason(int err);

#endif
