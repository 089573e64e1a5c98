/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/point_text.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/core/zxid.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static const char no_point[] = "is not " POINT_FORMS;

/* Parses a non-negative number at the start of text. Returns a pointer to the rest of the text, or
 * NULL if there is no valid number. */
static const char *parse_number(const char *text, int base, int64_t *value)
{
    char *end;
    errno = 0;
    *value = strtoll(text, &end, base);
    return errno == 0 && isdigit((unsigned char)text[0]) ? end : NULL;
}

static const char *skip_blanks(const char *at)
{
    return at + strspn(at, " \t\r\n");
}

static size_t word_length(const char *at)
{
    size_t len = 0;
    while (isalpha((unsigned char)at[len])) {
        len++;
    }
    return len;
}

/* Parses an optional fraction such as ".123", and adds it to *ms in thousandths. Returns a pointer
 * to the rest of the text. */
static const char *parse_fraction(const char *at, int *ms)
{
    if ((*at == '.' || *at == ',') && isdigit((unsigned char)at[1])) {
        at++;
        for (int weight = 100; isdigit((unsigned char)*at); at++, weight /= 10) {
            *ms += (*at - '0') * weight;
        }
    }
    return at;
}

/* ---- numbers --------------------------------------------------------------------------------- */

/* Returns true if the number looks like a date with an optional time, such as 20260131,
 * 202601311200 or 20260131120000. */
static bool looks_like_date(int64_t number)
{
    for (int fields = 0; fields < 3 && number > 99999999; fields++) {
        number /= 100;
    }
    int64_t month = number / 100 % 100;
    int64_t day = number % 100;
    return number >= 20000101 && number <= 20991231 && month >= 1 && month <= 12 && day >= 1 &&
           day <= 31;
}

/* Returns true if the number looks like a Unix time between 2001 and ten years from now, in seconds
 * or in a finer unit such as milliseconds. */
static bool looks_like_unix_time(int64_t number, int64_t now_ms)
{
    for (; number >= 1000000000; number /= 1000) {
        if (number <= now_ms / 1000 + 10LL * 365 * 86400) {
            return true;
        }
    }
    return false;
}

static const char *check_decimal_zxid(int64_t number, int64_t now_ms)
{
    /* Accept the number as a zxid if its epoch is not 0 and its counter is below 2^24. Most zxids
     * of an ensemble have such a low counter, but only one timestamp in 256 does. */
    if (zxid_epoch(number) > 0 && zxid_counter(number) < 1 << 24) {
        return NULL;
    }
    if (looks_like_date(number)) {
        return "looks like a date: write it as 2026-01-31T12:00, or a zxid in hexadecimal with 0x";
    }
    if (looks_like_unix_time(number, now_ms)) {
        return "looks like a Unix time: write it as @SECONDS, or a zxid in hexadecimal with 0x";
    }
    return NULL;
}

static const char *parse_unix_time(const char *text, int64_t *wall_ms)
{
    int64_t seconds;
    int ms = 0;
    const char *at = parse_number(text, 10, &seconds);
    if (!at || *parse_fraction(at, &ms) || seconds >= INT64_MAX / 1000) {
        return no_point;
    }
    *wall_ms = seconds * 1000 + ms;
    return NULL;
}

/* ---- ages ------------------------------------------------------------------------------------ */

/* Parses an age such as "10min" or "1h30m", and sets *wall_ms to now_ms minus that age. Returns
 * false if the text is not an age. */
static bool parse_age(const char *at, int64_t now_ms, int64_t *wall_ms)
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {
        { "s", 1000 }, { "min", 60000 }, { "m", 60000 }, { "h", 3600000 }, { "d", 86400000 }
    };
    *wall_ms = now_ms;
    do {
        int64_t count;
        size_t i = 0;
        at = parse_number(at, 10, &count);
        while (at && i < COUNT(units) && strncmp(at, units[i].name, strlen(units[i].name)) != 0) {
            i++;
        }
        if (!at || i == COUNT(units) || count > *wall_ms / units[i].ms) {
            return false;
        }
        *wall_ms -= count * units[i].ms;
        at += strlen(units[i].name);
    } while (*at);
    return true;
}

/* ---- times ----------------------------------------------------------------------------------- */

struct parts {
    struct tm tm; /* the year and the weekday are -1 if the text has none */
    int ms;
    bool has_offset;
    const char *zone; /* a time zone abbreviation such as CET, or NULL */
};

static bool is_word(const char *at, const char *word)
{
    return word_length(at) == strlen(word) && strncasecmp(at, word, strlen(word)) == 0;
}

/* Parses what may follow the minutes: seconds, AM or PM, a zone, and the year. Returns a pointer to
 * the rest of the text, or NULL on error. */
static const char *parse_tail(const char *at, struct parts *p)
{
    if (*at == ':') {
        at = strptime(at, ":%S", &p->tm);
        if (!at) {
            return NULL;
        }
        at = parse_fraction(at, &p->ms);
    }
    at = skip_blanks(at);
    if ((is_word(at, "AM") || is_word(at, "PM")) && p->tm.tm_hour >= 1 && p->tm.tm_hour <= 12) {
        p->tm.tm_hour = p->tm.tm_hour % 12 + (is_word(at, "PM") ? 12 : 0);
        at = skip_blanks(at + 2);
    }
    p->has_offset = *at == '+' || *at == '-';
    p->zone = word_length(at) > 0 ? at : NULL;
    at = p->has_offset ? strptime(at, "%z", &p->tm) : at + word_length(at);
    return at && p->tm.tm_year < 0 ? strptime(at, " %Y", &p->tm) : at;
}

static bool parse_parts(const char *text, struct parts *p)
{
    /* ISO 8601, and the orders in which date(1) prints in the English locales. */
    static const char *const forms[] = { "%Y-%m-%dT%H:%M", "%Y-%m-%d %H:%M", "%b %d %H:%M",
                                         "%d %b %H:%M",    "%d %b %Y %H:%M", "%d %b, %Y %H:%M",
                                         "%Y-%m-%d" };
    struct tm day = { .tm_wday = -1 };
    const char *date = strptime(text, " %a", &day);
    date = date ? skip_blanks(date + (*date == ',')) : text;
    for (size_t i = 0; i < COUNT(forms); i++) {
        *p = (struct parts){ .tm = { .tm_year = -1 } };
        const char *at = strptime(date, forms[i], &p->tm);
        if (at) {
            at = strchr(forms[i], ':') ? parse_tail(at, p) : at;
            p->tm.tm_wday = day.tm_wday;
            return at && !*skip_blanks(at) && p->tm.tm_year >= 0;
        }
    }
    return false;
}

/* Returns true if mktime or timegm has kept the given day, hour and weekday. These functions
 * silently normalize invalid times, such as February 30 or the hour that daylight saving time
 * skips. */
static bool is_unchanged(const struct tm *given, const struct tm *tm)
{
    return tm->tm_mday == given->tm_mday && tm->tm_hour == given->tm_hour &&
           (given->tm_wday < 0 || tm->tm_wday == given->tm_wday);
}

/* Converts a local time to Unix seconds, and returns NULL or an error message. Time zone
 * abbreviations are ambiguous, so only the abbreviations of the local zone are accepted. */
static const char *convert_local(const struct parts *p, int64_t *seconds)
{
    for (int is_dst = -1; is_dst <= (p->zone ? 1 : -1); is_dst++) {
        struct tm tm = p->tm;
        tm.tm_isdst = is_dst;
        *seconds = mktime(&tm);
        if (is_unchanged(&p->tm, &tm) && (!p->zone || is_word(p->zone, tm.tm_zone))) {
            return NULL;
        }
    }
    return p->zone ? "is not a time of the local zone or of UTC: give an offset such as +01:00"
                   : no_point;
}

static const char *parse_time(const char *text, int64_t *wall_ms)
{
    struct parts p;
    if (!parse_parts(text, &p)) {
        return no_point;
    }
    bool is_utc =
        p.zone && (is_word(p.zone, "Z") || is_word(p.zone, "UTC") || is_word(p.zone, "GMT"));
    const char *error = NULL;
    int64_t seconds;
    if (p.has_offset || is_utc) {
        struct tm tm = p.tm;
        seconds = timegm(&tm) - p.tm.tm_gmtoff;
        error = is_unchanged(&p.tm, &tm) ? NULL : no_point;
    } else {
        error = convert_local(&p, &seconds);
    }
    *wall_ms = seconds * 1000 + p.ms;
    return error;
}

const char *point_parse(const char *text, int64_t now_ms, struct point *out)
{
    bool is_hex = strncasecmp(text, "0x", 2) == 0;
    const char *rest = parse_number(text, is_hex ? 16 : 10, &out->value);
    if (rest && !*rest) {
        out->kind = POINT_ZXID;
        return is_hex ? NULL : check_decimal_zxid(out->value, now_ms);
    }
    out->kind = POINT_TIME;
    if (text[0] == '@') {
        return parse_unix_time(text + 1, &out->value);
    }
    return parse_age(text, now_ms, &out->value) ? NULL : parse_time(text, &out->value);
}
