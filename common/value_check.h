/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_VALUE_CHECK_H
#define COMMON_VALUE_CHECK_H

/* Checks values from configuration files whose syntax has neither quoting nor trailing comments.
 * This module is pure (it does no I/O). */
#include <stdbool.h>

/* Returns a warning, as a constant string, if the value is quoted, contains an invisible character
 * or appears to end in a comment. Otherwise returns NULL. A comment is detected only if the value's
 * first '#' follows a space or a tab. */
const char *value_warning(const char *value);

/* Returns true if the value is false, no, off or 0, ignoring case. Java differs: it reads every
 * value other than `true` as false, even `yes`. */
bool value_is_off(const char *value);

#endif
