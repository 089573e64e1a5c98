/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/outbox.h"

#include <inttypes.h>

#include "server/core/client.h"
#include "server/core/history.h"
#include "server/tree/data_tree.h"

void outbox_init(struct outbox *o)
{
    *o = (struct outbox){ .log_batch = BUF_EMPTY, .quota_note = BUF_EMPTY };
    list_init(&o->dirty);
}

void outbox_fini(struct outbox *o)
{
    buf_fini(&o->log_batch);
    buf_fini(&o->quota_note);
}

static void add_to_batch(struct buf *batch, const struct proposal *p)
{
    struct log_entry_head head = { p->zxid, (int64_t)p->entry.len };
    buf_append(batch, &head, sizeof(head));
    buf_append(batch, p->entry.data, p->entry.len);
}

static void print_excess(const struct quota_excess *e, struct buf *out)
{
    buf_printf(out, "%.*s has %s=%" PRId64 ", its soft limit is %" PRId64, (int)e->path.len,
               (const char *)e->path.data, e->what, e->used, e->limit);
}

void outbox_take(void *outbox, const struct peer_action *a)
{
    struct outbox *o = outbox;
    if (a->type == PEER_DO_LOG) {
        add_to_batch(&o->log_batch, a->proposal);
    } else if (a->type == PEER_DO_FLUSH && list_is_empty(&a->client->dirty)) {
        list_push_back(&o->dirty, &a->client->dirty);
    } else if (a->type == PEER_DO_SNAPSHOT) {
        o->snapshot_due = true;
    } else if (a->type == PEER_DO_TELL_QUOTA && buf_readable(&o->quota_note) == 0) {
        print_excess(a->excess, &o->quota_note);
    }
}
