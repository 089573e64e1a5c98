/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/replacer.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/process.h"
#include "fusefs/core/compat/names.h"

/* Of proc(5)'s fields behind the name: state is the first, starttime this one. */
enum { STARTTIME_FIELD = 20 };

int64_t replacer_started_ms(const char *programs, pid_t thread)
{
    char text[1024];
    if (!process_read(thread, "stat", text, sizeof(text))) {
        return -1;
    }
    char *name = strchr(text, '(');
    char *end = strrchr(text, ')'); /* the name may have brackets of its own */
    if (!name || !end) {
        return -1;
    }
    *end = '\0';
    if (!names_match(programs, name + 1, true)) {
        return -1;
    }
    const char *field = end + 1;
    for (int i = 1; field && i < STARTTIME_FIELD; i++) {
        field = strchr(field + 1, ' ');
    }
    long long ticks = 0;
    if (!field || sscanf(field, "%lld", &ticks) != 1) {
        return -1;
    }
    int64_t age_ms = clock_boot_ms() - ticks * 1000 / sysconf(_SC_CLK_TCK);
    return clock_now_ms() - age_ms;
}

bool replacer_edits_in_place(pid_t thread)
{
    char arguments[PROCESS_LINE_BYTES] = "";
    if (!process_read(thread, "cmdline", arguments, sizeof(arguments))) {
        return false;
    }
    for (size_t at = 0; at < sizeof(arguments); at += strlen(arguments + at) + 1) {
        if (names_is_in_place_argument(arguments + at)) {
            return true;
        }
    }
    return false;
}
