/* SPDX-License-Identifier: Apache-2.0 */
#include "common/java_date.h"

#include <time.h>

const char *java_date_format(int64_t wall_ms, char out[JAVA_DATE_BYTES])
{
    /* C's division rounds towards zero, but a time before 1970 must be rounded down. */
    time_t seconds = (time_t)(wall_ms / 1000 - (wall_ms % 1000 < 0));
    struct tm tm = { 0 };
    localtime_r(&seconds, &tm);
    strftime(out, JAVA_DATE_BYTES, "%a %b %d %H:%M:%S %Z %Y", &tm);
    return out;
}
