/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/append_writeback.h"

#include "common/list.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/writeback_timer.h"

void append_writeback_note(struct handle *h)
{
    if (handle_appended_lines(h) > 0 && list_is_empty(&h->writeback.link)) {
        h->writeback.since_ms = h->core->now.ms;
        list_push_back(&h->core->appenders, &h->writeback.link);
        writeback_timer_schedule(h->core, APPEND_WRITEBACK_MS);
    }
}

void append_writeback_run(struct core *core)
{
    while (!list_is_empty(&core->appenders)) {
        struct handle *oldest = list_entry(core->appenders.next, struct handle, writeback.link);
        int64_t left_ms = oldest->writeback.since_ms + APPEND_WRITEBACK_MS - core->now.ms;
        if (left_ms > 0) {
            writeback_timer_schedule(core, left_ms);
            return;
        }
        list_remove(&oldest->writeback.link);
        commit_lines(oldest);
    }
}
