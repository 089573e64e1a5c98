/* SPDX-License-Identifier: Apache-2.0 */
#include "common/number.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

bool number_parse(const char *text, int base, int64_t min, int64_t max, int64_t *out)
{
    char *end;
    errno = 0;
    long long value = strtoll(text, &end, base);
    if (errno != 0 || end == text || *end != '\0' || value < min || value > max) {
        return false;
    }
    *out = value;
    return true;
}

bool number_parse_digits(const char *text, size_t len, int base, int64_t max, int64_t *out)
{
    static const char digits[] = "0123456789abcdef";
    int64_t value = 0;
    for (size_t i = 0; i < len; i++) {
        const char *digit = memchr(digits, text[i], (size_t)base);
        if (!digit || digit - digits > max || value > (max - (digit - digits)) / base) {
            return false;
        }
        value = value * base + (digit - digits);
    }
    if (len > 0) {
        *out = value;
    }
    return len > 0;
}
