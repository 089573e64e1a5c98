/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_VALUE_CHECK_H
#define COMMON_VALUE_CHECK_H

/* Checks on values in configuration files that have neither quoting nor trailing comments. Pure. */
#include <stdbool.h>

/* A constant warning if the value is quoted, ends in a comment or has an invisible character; otherwise NULL. */
const char *value_warning(const char *value);

/* Whether it is false, no, off or 0, in any case. Java reads every other text but `true` as false too, such as `yes`. */
bool value_is_off(const char *value);

#endif
