/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_NUMBER_H
#define COMMON_NUMBER_H

/* Parses whole numbers. Both functions return false, and leave *out unchanged, if the text is not
 * a number or the number is out of range. This module is pure (it does no I/O). */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Parses all of text with strtoll(3), which accepts leading white space, a sign, and the prefix of
 * the base. */
bool number_parse(const char *text, int base, int64_t min, int64_t max, int64_t *out);

/* Parses len bytes that must all be digits of the base, which is at most 16. Hexadecimal digits
 * must be in lower case. The text need not end in a NUL. */
bool number_parse_digits(const char *text, size_t len, int base, int64_t max, int64_t *out);

#endif
