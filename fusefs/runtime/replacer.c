/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/replacer.h"

#include <string.h>

#include "common/clock.h"
#include "common/process.h"
#include "fusefs/core/compat/names.h"

int64_t replacer_started_ms(const char *programs, pid_t thread)
{
    struct process_stat found;
    if (!process_read_stat(thread, &found) || !names_match(programs, found.name, true)) {
        return -1;
    }
    int64_t age_ms = clock_boot_ms() - found.started_ms;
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
