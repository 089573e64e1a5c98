/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/wait_queue.h"

#include <stdlib.h>

#include "common/list.h"
#include "common/xalloc.h"

struct waiter {
    struct list link;
    done_fn done;
    void *arg;
};

void wait_queue_add(struct list *waiters, done_fn done, void *arg)
{
    struct waiter *w = xcalloc(1, sizeof(*w));
    w->done = done;
    w->arg = arg;
    list_push_back(waiters, &w->link);
}

void wait_queue_wake(struct list *waiters, int rc)
{
    struct list told;
    list_init(&told);
    list_move_all(waiters, &told);
    for (struct list *l = list_pop_front(&told); l; l = list_pop_front(&told)) {
        struct waiter *w = list_entry(l, struct waiter, link);
        if (w->done) {
            w->done(w->arg, rc);
        }
        free(w);
    }
}
