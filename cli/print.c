/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/print.h"

#include <ctype.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <wchar.h>

#include "common/java_date.h"
#include "common/xalloc.h"

/* ---- Stat ------------------------------------------------------------------------------------ */

void print_stat(const struct Stat *stat)
{
    char ctime_text[JAVA_DATE_BYTES];
    char mtime_text[JAVA_DATE_BYTES];
    java_date_format(stat->ctime, ctime_text);
    java_date_format(stat->mtime, mtime_text);
    printf("cZxid = 0x%" PRIx64 "\nctime = %s\nmZxid = 0x%" PRIx64
           "\nmtime = %s\npZxid = 0x%" PRIx64 "\n",
           stat->czxid, ctime_text, stat->mzxid, mtime_text, stat->pzxid);
    printf("cversion = %" PRId32 "\ndataVersion = %" PRId32 "\naclVersion = %" PRId32
           "\nephemeralOwner = 0x%" PRIx64 "\ndataLength = %" PRId32 "\nnumChildren = %" PRId32
           "\n",
           stat->cversion, stat->version, stat->aversion, stat->ephemeralOwner, stat->dataLength,
           stat->numChildren);
}

/* ---- data ------------------------------------------------------------------------------------ */

/* Length of the printable character at s, of which left bytes are there; 0 if it is none. */
static size_t printable_len(const char *s, size_t left)
{
    wchar_t c;
    mbstate_t state = { 0 };
    size_t len = mbrtowc(&c, s, left, &state);
    if (len == 0 || len > left) {
        return 0; /* NUL, no character, or the beginning of one */
    }
    bool is_control = c < 0x20 || (c >= 0x7f && c < 0xa0);
    return is_control && c != '\n' && c != '\t' ? 0 : len;
}

static void print_safely(const char *data, size_t len)
{
    for (size_t i = 0; i < len;) {
        size_t n = printable_len(data + i, len - i);
        if (n > 0) {
            fwrite(data + i, 1, n, stdout);
            i += n;
        } else {
            printf("\\x%02x", (unsigned char)data[i++]);
        }
    }
}

static void print_bytes(const char *data, size_t len)
{
    if (isatty(STDOUT_FILENO)) {
        print_safely(data, len);
    } else {
        fwrite(data, 1, len, stdout);
    }
}

void print_data(const char *data, int len)
{
    if (len < 0) {
        fputs("null", stdout);
    } else {
        print_bytes(data, (size_t)len);
    }
    putchar('\n');
}

void print_id(const char *id)
{
    print_bytes(id, strlen(id));
}

/* The caller frees. */
static char *base64(const char *data, int len)
{
    char *text = xmalloc(((size_t)len + 2) / 3 * 4 + 1);
    EVP_EncodeBlock((unsigned char *)text, (const unsigned char *)data, len);
    return text;
}

void print_base64(const char *data, int len)
{
    char *text = len < 0 ? xstrdup("null") : base64(data, len);
    puts(text);
    free(text);
}

static void print_hex_row(const unsigned char *row, size_t offset, size_t len)
{
    printf("|%08zx|", offset);
    for (size_t i = 0; i < 16; i++) {
        printf(i < len ? " %02x" : "   ", i < len ? row[i] : 0);
    }
    fputs(" |", stdout);
    for (size_t i = 0; i < 16; i++) {
        putchar(i >= len ? ' ' : row[i] > 0x1f && row[i] < 0x7f ? row[i] : '.');
    }
    puts("|");
}

void print_hex(const char *data, int len)
{
    static const char edge[] = "+-------------------------------------------------+";
    if (len <= 0) {
        puts(len < 0 ? "null" : "");
        return;
    }
    printf("         %s\n         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |\n", edge);
    printf("+--------%s----------------+\n", edge);
    for (size_t at = 0; at < (size_t)len; at += 16) {
        size_t left = (size_t)len - at;
        print_hex_row((const unsigned char *)data + at, at, left < 16 ? left : 16);
    }
    printf("+--------%s----------------+\n", edge);
}

/* ---- JSON ------------------------------------------------------------------------------------ */

json_t *print_stat_json(const struct Stat *stat)
{
    /* Numbers, also where the text has a date or hexadecimal digits. */
    return json_pack("{s:I, s:I, s:I, s:I, s:I, s:i, s:i, s:i, s:I, s:i, s:i}", "czxid",
                     (json_int_t)stat->czxid, "ctime", (json_int_t)stat->ctime, "mzxid",
                     (json_int_t)stat->mzxid, "mtime", (json_int_t)stat->mtime, "pzxid",
                     (json_int_t)stat->pzxid, "cversion", stat->cversion, "version", stat->version,
                     "aversion", stat->aversion, "ephemeralOwner", (json_int_t)stat->ephemeralOwner,
                     "dataLength", stat->dataLength, "numChildren", stat->numChildren);
}

void print_data_json(json_t *object, const char *data, int len)
{
    json_t *text = len < 0 ? json_null() : json_stringn(data, (size_t)len);
    if (text) {
        json_object_set_new(object, "data", text);
        return;
    }
    char *encoded = base64(data, len);
    json_object_set_new(object, "base64", json_string(encoded));
    free(encoded);
}

void print_json(json_t *take_value)
{
    json_dumpf(take_value, stdout, JSON_COMPACT | JSON_ENCODE_ANY);
    putchar('\n');
    json_decref(take_value);
}
