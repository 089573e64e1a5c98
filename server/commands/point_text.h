/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_POINT_TEXT_H
#define SERVER_COMMANDS_POINT_TEXT_H

/* Reads a point in the history from a command line. Uses the local time zone. */
#include "server/store/replay.h"

#define POINT_FORMS                                                                                \
    "a zxid (0x1f), an age (10min, 1h30m) or a time (2026-01-31T12:00:00.123Z, @SECONDS or the "   \
    "output of date; local without a zone)"

/* Returns NULL, or why the text is no point: static text that continues a sentence which begins with it. A number
 * without 0x is a decimal zxid, unless it looks like a date or a Unix time. */
const char *point_parse(const char *text, int64_t now_ms, struct point *out);

#endif
