/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_POINT_TEXT_H
#define SERVER_COMMANDS_POINT_TEXT_H

/* Reads a point in the history from a command line. Uses the local time zone. */
#include "server/store/replay.h"

#define POINT_FORMS                                                                                \
    "a zxid (0x1f), a time (2026-01-31T12:00:00.123Z; local without a zone) or an age (10m; "      \
    "units s, m, h, d)"

/* False if the text has none of POINT_FORMS. A number without 0x is a decimal zxid. */
bool point_parse(const char *text, int64_t now_ms, struct point *out);

#endif
