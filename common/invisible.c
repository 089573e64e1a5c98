/* SPDX-License-Identifier: Apache-2.0 */
#include "common/invisible.h"

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#define THERE_IS(what, bytes) "there is a " what " (" bytes ") in this line; type the line again"

/* Returns true if text contains a no-break space in Latin-1 or Windows "ANSI" encoding, which is
 * the single byte 0xa0. That byte does not count after another non-ASCII byte, because it may then
 * be part of a UTF-8 character. */
static bool has_latin1_space(const char *text)
{
    const char *at = strchr(text, 0xa0);
    while (at && at > text && (unsigned char)at[-1] >= 0x80) {
        at = strchr(at + 1, 0xa0);
    }
    return at != NULL;
}

const char *invisible_find(const char *text)
{
    static const struct {
        const char *bytes;
        const char *doubt;
    } invisible[] = {
        { "\xc2\xa0", THERE_IS("no-break space", "c2 a0") },
        { "\xc2\xad", THERE_IS("soft hyphen", "c2 ad") },
        { "\xe2\x80\x8b", THERE_IS("zero-width space", "e2 80 8b") },
        { "\xe2\x80\xaf", THERE_IS("narrow no-break space", "e2 80 af") },
        { "\xe2\x80\x98", THERE_IS("typographic quote", "e2 80 98") },
        { "\xe2\x80\x99", THERE_IS("typographic quote", "e2 80 99") },
        { "\xe2\x80\x9c", THERE_IS("typographic quote", "e2 80 9c") },
        { "\xe2\x80\x9d", THERE_IS("typographic quote", "e2 80 9d") },
        { "\xef\xbb\xbf", THERE_IS("byte-order mark", "ef bb bf") },
    };
    for (size_t i = 0; i < sizeof(invisible) / sizeof(invisible[0]); i++) {
        if (strstr(text, invisible[i].bytes)) {
            return invisible[i].doubt;
        }
    }
    return has_latin1_space(text) ? THERE_IS("no-break space", "a0") : NULL;
}
