/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/lock/lock_local.h"

#include <string.h>

#include "common/list.h"
#include "fusefs/core/base/lock_name.h"
#include "fusefs/core/core.h"
#include "fusefs/core/lock/lock.h"

static bool shares_queue(const struct lock *a, const struct lock *b)
{
    return a != b && strcmp(a->queue, b->queue) == 0;
}

/* Returns the name of the lock's first or last queue entry, or NULL if it has none. The entries
 * were created in the order of enum lock_form. */
static const char *outer_entry(const struct lock *l, bool is_last)
{
    const char *found = NULL;
    for (int form = 0; form < LOCK_FORM_COUNT; form++) {
        found = l->sm.names[form] && (is_last || !found) ? l->sm.names[form] : found;
    }
    return found;
}

static bool precedes(const struct lock *a, const struct lock *b)
{
    const char *last = outer_entry(a, true);
    const char *first = outer_entry(b, false);
    struct lock_entry before;
    struct lock_entry after;
    return a->sm.mode == LOCK_EXCLUSIVE && a->owner != b->owner && !b->sm.holds_shared &&
           a->sm.session_id == b->sm.session_id && shares_queue(a, b) && last && first &&
           lock_name_parse(last, &before) && lock_name_parse(first, &after) &&
           (int64_t)before.number + 1 == after.number;
}

bool lock_local_has_rival(const struct lock *l)
{
    list_for_each (i, &l->core->locks->all) {
        const struct lock *other = list_entry(i, struct lock, link);
        if (!other->sm.leaves && shares_queue(other, l)) {
            return true;
        }
    }
    return false;
}

const struct lock *lock_local_predecessor(const struct lock *l)
{
    for (const struct list *i = l->link.prev; i != &l->core->locks->all; i = i->prev) {
        const struct lock *other = list_entry(i, struct lock, link);
        if (shares_queue(other, l)) {
            return !other->sm.leaves && precedes(other, l) ? other : NULL;
        }
    }
    return NULL;
}

void lock_local_hand_over(const struct lock *l)
{
    const char *last = outer_entry(l, true);
    struct lock *next = NULL;
    if (l->sm.fence == 0 || !last) {
        return; /* the lock was never held */
    }
    list_for_each (i, &l->core->locks->all) {
        struct lock *other = list_entry(i, struct lock, link);
        if (other->owner == l->owner && shares_queue(other, l)) {
            /* The same owner has another lock in this queue. An owner does not wait for its own
             * entries, so l may have been granted without being first in the queue. */
            return;
        }
        /* Accept only a waiter that has successfully read l's last entry. That read proves that the
         * queue znode was not deleted and recreated between the two locks. */
        bool waits = other->sm.phase == LOCK_WAITING && other->sm.calls == 0 &&
                     other->sm.predecessor && strcmp(other->sm.predecessor, last) == 0;
        next = waits && precedes(l, other) ? other : next;
    }
    if (next) {
        next->is_next = true;
    }
}
