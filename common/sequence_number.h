/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SEQUENCE_NUMBER_H
#define COMMON_SEQUENCE_NUMBER_H

/* Parses the number that a server appends to a sequential znode's name. This module is pure. */
#include <stdbool.h>
#include <stdint.h>

/* The server prints "%010d", so a counter that has wrapped around has 10 or 11 characters. */
enum { SEQUENCE_NUMBER_LEN = 10 };

/* Returns false if the text as a whole is no such number. */
bool sequence_number_parse(const char *text, int32_t *out);

#endif
