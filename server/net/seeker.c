/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/seeker.h"

#include "common/assert.h"
#include "common/clock.h"

enum { AGAIN_MS = 250 };

static void on_answer(void *arg, const struct resolver_answer *answer)
{
    struct seeker *s = arg;
    s->query = NULL;
    if (s->has_moved ? answer->result == LOOKUP_FOUND : answer->count > 0) {
        s->is_busy = false;
        s->found(s->arg);
    } else {
        loop_timer_set(s->loop, &s->again, clock_now_ms() + AGAIN_MS);
    }
}

static void ask(void *arg)
{
    struct seeker *s = arg;
    const struct quorum_address *a = &s->addresses[s->next++ % s->address_count];
    s->query = resolver_ask(s->resolver, a->host, a->election_port, on_answer, s);
}

void seeker_init(struct seeker *s, struct loop *loop, struct resolver *resolver,
                 seeker_found_fn *found, void *arg)
{
    *s = (struct seeker){ .loop = loop, .resolver = resolver, .found = found, .arg = arg };
    s->again = (struct loop_timer){ .fn = ask, .arg = s };
}

void seeker_start(struct seeker *s, const struct quorum_address *addresses, size_t count,
                  bool has_moved)
{
    zk_assert(!s->is_busy && count > 0);
    s->addresses = addresses;
    s->address_count = count;
    s->next = 0;
    s->has_moved = has_moved;
    s->is_busy = true;
    ask(s);
}

void seeker_cancel(struct seeker *s)
{
    if (s->query) {
        resolver_cancel(s->query);
        s->query = NULL;
    }
    loop_timer_cancel(s->loop, &s->again);
    s->is_busy = false;
}
