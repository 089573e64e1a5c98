/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/attendance.h"

#include "server/core/zab.h"

void attendance_encode(const struct zab *z, struct buf *out)
{
    list_for_each (it, &z->leader.handlers) {
        const struct handler *h = list_entry(it, struct handler, all);
        if (h->state != HANDLER_NEW && quorum_config_find(z->ensemble.active, h->sid)) {
            put_long(out, h->sid);
            put_bool(out, h->state >= HANDLER_SYNCED);
        }
    }
}

static enum attendance find(const struct buf *told, int64_t sid)
{
    struct wire w;
    wire_init(&w, told->data, told->len);
    while (wire_left(&w) >= 9) {
        int64_t of = wire_long(&w);
        bool is_synced = wire_bool(&w);
        if (of == sid) {
            return is_synced ? ATTENDANCE_SYNCED : ATTENDANCE_SYNCING;
        }
    }
    return ATTENDANCE_AWAY;
}

enum attendance attendance_of(const struct zab *z, int64_t sid)
{
    if (z->role == STATE_LEADING) {
        struct buf now = BUF_EMPTY;
        attendance_encode(z, &now);
        enum attendance a = find(&now, sid);
        buf_fini(&now);
        return a;
    }
    /* An empty list means that the leader does not report its learners, because a real report would
     * include at least this server. */
    bool is_told = z->role != STATE_LOOKING && z->learner.attendance.len > 0;
    return is_told ? find(&z->learner.attendance, sid) : ATTENDANCE_UNKNOWN;
}
