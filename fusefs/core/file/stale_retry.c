/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/stale_retry.h"

#include "fusefs/core/core.h"

static struct stale_retry *find_oldest(struct stale_retries *table)
{
    struct stale_retry *oldest = table->all;
    for (unsigned i = 1; i < table->count; i++) {
        oldest = table->all[i].us < oldest->us ? &table->all[i] : oldest;
    }
    return oldest;
}

void stale_retry_add(struct core *core, enum stale_cause cause, uint64_t subject, pid_t thread)
{
    struct stale_retries *table = core->stale_retries;
    struct stale_retry *slot =
        table->count < STALE_RETRIES_MAX ? &table->all[table->count++] : find_oldest(table);
    *slot = (struct stale_retry){ cause, thread, subject, core->now.us };
}

const struct stale_retry *stale_retry_find(const struct core *core, enum stale_cause cause,
                                           uint64_t subject)
{
    const struct stale_retries *table = core->stale_retries;
    for (unsigned i = 0; i < table->count; i++) {
        if (table->all[i].subject == subject && table->all[i].cause == cause) {
            return &table->all[i];
        }
    }
    return NULL;
}

bool stale_retry_take(struct core *core, enum stale_cause cause, uint64_t subject)
{
    struct stale_retries *table = core->stale_retries;
    const struct stale_retry *found = stale_retry_find(core, cause, subject);
    if (found) {
        table->all[found - table->all] = table->all[--table->count];
    }
    return found != NULL;
}
