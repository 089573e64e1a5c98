/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_POINT_TEXT_H
#define SERVER_COMMANDS_POINT_TEXT_H

/* Parses a command-line argument that names a point in the transaction history: a zxid, an age or a
 * time. A time without a zone is in the local time zone. */
#include "server/store/replay.h"

#define POINT_FORMS                                                                                \
    "a zxid (0x1f), an age (10min, 1h30m) or a time (2026-01-31T12:00:00.123Z, @SECONDS or the "   \
    "output of date; local without a zone)"

/* Parses text into *out. Returns NULL on success. On failure, returns a static error message such
 * as "is not a zxid ...", which the caller prints after the rejected text. A number without 0x is
 * taken as a decimal zxid, unless it looks more like a date or a Unix time, in which case it is
 * rejected. */
const char *point_parse(const char *text, int64_t now_ms, struct point *out);

#endif
