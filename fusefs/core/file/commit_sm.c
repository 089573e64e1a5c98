/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/commit_sm.h"

#include <zookeeper/zookeeper.h>

/* Chooses to send the setData, unless writing is forbidden or the file has been deleted. A deleted
 * file must not be written, because a new znode may have taken its name. The new znode's version
 * starts again at 0, and could happen to match the version that the setData expects. */
static void set(const struct commit_event *ev, struct commit_actions *out)
{
    if (ev->is_forbidden) {
        out->rc = ZSYSTEMERROR;
    } else if (ev->is_gone) {
        out->rc = ZNONODE;
    } else {
        out->rc = ZOK;
        out->action = COMMIT_ACTION_SET;
    }
}

/* Starts an attempt to store the value. Appends to one file run one at a time, except that a failed
 * append releases all waiting appends together. If several appends read the value and wrote it back
 * concurrently, all but one would fail with a version conflict, and some would hardly ever
 * succeed. */
static void start(struct commit_sm *c, const struct commit_event *ev, struct commit_actions *out)
{
    if (ev->is_forbidden || !ev->is_change) {
        set(ev, out);
    } else {
        out->action =
            ev->is_appending && !c->has_turn ? COMMIT_ACTION_WAIT_TURN : COMMIT_ACTION_READ;
        c->has_turn = true;
    }
}

static void on_asked(struct commit_sm *c, const struct commit_event *ev, struct commit_actions *out)
{
    if (ev->is_busy) {
        out->action = COMMIT_ACTION_WAIT;
    } else if (!ev->is_clean) {
        start(c, ev, out);
    }
}

static void on_read(struct commit_sm *c, const struct commit_event *ev, struct commit_actions *out)
{
    bool is_in_vain = ev->is_clean || (c->only_adds && !ev->is_change);
    if (ev->rc != ZOK || is_in_vain) {
        out->rc = ev->rc;
    } else if (ev->has_data || ev->is_gone || !ev->is_change) {
        set(ev, out);
    } else if (++c->tries < COMMIT_TRIES_MAX) {
        /* The value that was read is outdated, because the znode has been written since. */
        start(c, ev, out);
    } else {
        out->rc = ZNONODE;
    }
}

static void on_set(struct commit_sm *c, const struct commit_event *ev, struct commit_actions *out)
{
    out->rc = ev->rc;
    if (ev->rc == ZBADVERSION && ev->is_change && ++c->tries < COMMIT_TRIES_MAX) {
        start(c, ev, out);
    } else if (ev->is_rebased && ++c->tries < COMMIT_TRIES_MAX) {
        set(ev, out);
    }
}

void commit_step(struct commit_sm *c, const struct commit_event *ev, struct commit_actions *out)
{
    *out = (struct commit_actions){ .action = COMMIT_ACTION_END, .rc = ZOK };
    if (ev->answered == COMMIT_ACTION_READ) {
        on_read(c, ev, out);
    } else if (ev->answered == COMMIT_ACTION_SET) {
        on_set(c, ev, out);
    } else {
        on_asked(c, ev, out);
    }
}
