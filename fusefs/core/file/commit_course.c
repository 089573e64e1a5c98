/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/commit_course.h"

#include <zookeeper/zookeeper.h>

#include "fusefs/core/base/planted.h"

/* What has the name of a deleted file now is another's. Its versions begin anew, and may have come to the one meant here. */
static void set(const struct commit_event *ev, struct commit_moves *out)
{
    out->rc = ev->is_forbidden ? ZSYSTEMERROR : ev->is_gone ? ZNONODE : ZOK;
    out->move = out->rc == ZOK ? COMMIT_MOVE_SET : COMMIT_MOVE_END;
}

/* Appends take turns. If several read what is there and set it with their lines at a time, all but one of them would do it
 * in vain, and some would hardly ever win. */
static void start(struct commit_course *c, const struct commit_event *ev, struct commit_moves *out)
{
    if (ev->is_forbidden || !ev->is_change) {
        set(ev, out);
    } else {
        out->move = ev->is_appending && !c->has_turn ? COMMIT_MOVE_WAIT_TURN : COMMIT_MOVE_READ;
        c->has_turn = true;
    }
}

static void on_asked(struct commit_course *c, const struct commit_event *ev,
                     struct commit_moves *out)
{
    if (ev->is_busy) {
        out->move = COMMIT_MOVE_WAIT;
    } else if (!ev->is_clean) {
        start(c, ev, out);
    }
}

static void on_read(struct commit_course *c, const struct commit_event *ev,
                    struct commit_moves *out)
{
    bool is_in_vain = c->only_adds && !ev->is_change;
    if (ev->rc != ZOK || is_in_vain) {
        out->rc = ev->rc;
    } else if (ev->has_data || ev->is_gone || !ev->is_change) {
        set(ev, out);
    } else if (++c->tries < COMMIT_TRIES_MAX) {
        start(c, ev, out); /* what was read is old: somebody has written since */
    } else {
        out->rc = ZNONODE;
    }
}

static void settle(struct commit_course *c, const struct commit_event *ev, int rc,
                   struct commit_moves *out)
{
    out->is_settled = true;
    out->rc = rc;
    if (rc == ZBADVERSION && ev->is_change && ++c->tries < COMMIT_TRIES_MAX) {
        start(c, ev, out);
    }
}

static void on_answer(struct commit_course *c, const struct commit_event *ev,
                      struct commit_moves *out)
{
    int rc = lost_step(&c->change, ev->rc, ev->stat, ev->bytes, ev->len);
    if (rc == LOST_LOOK) {
        out->move = COMMIT_MOVE_LOOK;
    } else if (rc == LOST_AGAIN) {
        out->move = COMMIT_MOVE_SEND;
    } else {
        settle(c, ev, PLANTED(FAILED) && ev->answered == COMMIT_MOVE_LOOK ? ZNOAUTH : rc, out);
    }
}

void commit_step(struct commit_course *c, const struct commit_event *ev, struct commit_moves *out)
{
    *out = (struct commit_moves){ .move = COMMIT_MOVE_END, .rc = ZOK };
    if (ev->answered == COMMIT_MOVE_READ) {
        on_read(c, ev, out);
    } else if (ev->answered == COMMIT_MOVE_SEND || ev->answered == COMMIT_MOVE_LOOK) {
        on_answer(c, ev, out);
    } else {
        on_asked(c, ev, out);
    }
}
