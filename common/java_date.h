/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_JAVA_DATE_H
#define COMMON_JAVA_DATE_H

#include <stdint.h>

enum { JAVA_DATE_BYTES = 80 };

/* Formats a time in the local time zone as Java's Date.toString() does, for example as
 * "Sat Jan 31 12:00:00 UTC 2026". Returns out. */
const char *java_date_format(int64_t wall_ms, char out[JAVA_DATE_BYTES]);

#endif
