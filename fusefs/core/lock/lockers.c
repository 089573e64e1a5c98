/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/lock/lockers.h"

#include <stdlib.h>

#include "common/xalloc.h"
#include "fusefs/core/core.h"
#include "fusefs/core/step/action.h"

struct locker {
    struct hlink by_thread; /* its hash is the thread */
    struct list link;
    uint64_t last[LOCKER_KIND_COUNT]; /* number of its last lock of each kind; 0: none */
};

void lockers_init(struct lockers *lockers)
{
    htable_init(&lockers->by_thread);
    list_init(&lockers->all);
}

void lockers_fini(struct lockers *lockers)
{
    for (struct list *l; (l = list_pop_front(&lockers->all)) != NULL;) {
        free(list_entry(l, struct locker, link));
    }
    htable_fini(&lockers->by_thread);
}

static struct locker *find(const struct lockers *lockers, pid_t thread)
{
    struct hlink *l = htable_first(&lockers->by_thread, (uint64_t)thread);
    return l ? list_entry(l, struct locker, by_thread) : NULL;
}

static void on_checked(void *arg, const struct proc_query *p)
{
    struct lockers *lockers = arg;
    struct locker *locker = p->found ? NULL : find(lockers, p->thread);
    if (locker) {
        htable_remove(&lockers->by_thread, &locker->by_thread);
        list_remove(&locker->link);
        free(locker);
    }
}

static void check_next(struct core *core)
{
    struct lockers *lockers = core->lockers;
    struct locker *locker = list_entry(list_take_front(&lockers->all), struct locker, link);
    list_push_back(&lockers->all, &locker->link);
    const struct proc_query query = { .kind = PROC_QUERY_IS_ALIVE,
                                      .thread = (pid_t)locker->by_thread.hash };
    if (query.thread != 0) {
        action_proc_query(core, query, on_checked, lockers);
    }
}

void lockers_note(struct core *core, pid_t thread, enum locker_kind kind)
{
    struct lockers *lockers = core->lockers;
    struct locker *locker = find(lockers, thread);
    if (!locker && lockers->by_thread.count >= LOCKERS_UNCHECKED_MAX) {
        check_next(core);
        check_next(core);
    }
    if (!locker) {
        locker = xcalloc(1, sizeof(*locker));
        htable_insert(&lockers->by_thread, &locker->by_thread, (uint64_t)thread);
        list_push_back(&lockers->all, &locker->link);
    }
    locker->last[kind] = ++lockers->count;
}

uint64_t lockers_last(const struct lockers *lockers, pid_t thread, enum locker_kind kind)
{
    const struct locker *locker = find(lockers, thread);
    return locker ? locker->last[kind] : 0;
}
