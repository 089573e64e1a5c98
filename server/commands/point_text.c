/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/point_text.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* Returns what follows the number, or NULL. */
static const char *parse_number(const char *text, int base, int64_t *value)
{
    char *end;
    errno = 0;
    *value = strtoll(text, &end, base);
    return errno == 0 && isdigit((unsigned char)text[0]) ? end : NULL;
}

static bool parse_age(const char *text, int64_t now_ms, int64_t *wall_ms)
{
    static const char units[] = "smhd";
    static const int64_t unit_ms[] = { 1000, 60000, 3600000, 86400000 };
    int64_t count;
    const char *rest = parse_number(text, 10, &count);
    const char *unit = rest && rest[0] && !rest[1] ? strchr(units, rest[0]) : NULL;
    if (!unit || count > now_ms / unit_ms[unit - units]) {
        return false;
    }
    *wall_ms = now_ms - count * unit_ms[unit - units];
    return true;
}

/* HH:MM[:SS[.fraction]] */
static const char *parse_clock(const char *at, struct tm *tm, int *ms)
{
    at = strptime(at, "%H:%M", tm);
    if (at && *at == ':') {
        at = strptime(at, ":%S", tm);
        if (at && (*at == '.' || *at == ',') && isdigit((unsigned char)at[1])) {
            at++;
            for (int weight = 100; isdigit((unsigned char)*at); at++, weight /= 10) {
                *ms += (*at - '0') * weight;
            }
        }
    }
    return at;
}

static bool parse_time(const char *text, int64_t *wall_ms)
{
    struct tm tm = { .tm_isdst = -1 };
    int ms = 0;
    const char *at = strptime(text, "%Y-%m-%d", &tm);
    if (at && (*at == 'T' || *at == ' ')) {
        at = parse_clock(at + 1, &tm, &ms);
    }
    bool has_zone = at && *at;
    if (has_zone) {
        at = strcmp(at, " UTC") == 0 ? "" : strptime(at, "%z", &tm);
    }
    if (!at || *at) {
        return false;
    }
    const struct tm given = tm;
    int64_t seconds = has_zone ? timegm(&tm) - given.tm_gmtoff : mktime(&tm);
    *wall_ms = seconds * 1000 + ms;
    /* Both functions normalize February 30, and the hour that daylight saving time skips. */
    return tm.tm_mday == given.tm_mday && tm.tm_hour == given.tm_hour;
}

bool point_parse(const char *text, int64_t now_ms, struct point *out)
{
    const char *rest = parse_number(text, strncasecmp(text, "0x", 2) == 0 ? 16 : 10, &out->value);
    out->kind = rest && !*rest ? POINT_ZXID : POINT_TIME;
    return out->kind == POINT_ZXID || parse_age(text, now_ms, &out->value) ||
           parse_time(text, &out->value);
}
