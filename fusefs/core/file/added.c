/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/added.h"

#include "common/list.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/chores.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/handle.h"

void added_note(struct handle *h)
{
    if (handle_added_lines(h) > 0 && list_is_empty(&h->added)) {
        h->added_ms = h->core->now.ms;
        list_push_back(&h->core->added, &h->added);
        chores_wake(h->core, ADDED_WRITEBACK_MS);
    }
}

void added_store_due(struct core *core)
{
    while (!list_is_empty(&core->added)) {
        struct handle *oldest = list_entry(core->added.next, struct handle, added);
        int64_t left_ms = oldest->added_ms + ADDED_WRITEBACK_MS - core->now.ms;
        if (left_ms > 0) {
            chores_wake(core, left_ms);
            return;
        }
        list_remove(&oldest->added);
        commit_lines(oldest);
    }
}
