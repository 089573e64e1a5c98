/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/inflight.h"

#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/xalloc.h"
#include "fusefs/core/mount.h"
#include "fusefs/runtime/session_io.h"
#include "fusefs/runtime/wire_reply.h"

static uint64_t hash_of(fuse_req_t req)
{
    return hash_u64((uintptr_t)req, 0);
}

static bool is_forget(const struct fuse_in_header *header)
{
    return header->opcode == FUSE_FORGET || header->opcode == FUSE_BATCH_FORGET;
}

static struct inflight_request *add(struct inflight *f, const void *bytes, size_t len)
{
    struct inflight_request *q = xmalloc(sizeof(*q) + len);
    *q = (struct inflight_request){ .req = NULL };
    memcpy(q->bytes, bytes, len);
    list_push_back(&f->all, &q->link);
    return q;
}

static struct inflight_request *find(const struct inflight *f, fuse_req_t req)
{
    uint64_t hash = hash_of(req);
    struct hlink *l = htable_first(&f->by_req, hash);
    while (l && list_entry(l, struct inflight_request, by_key)->req != req) {
        l = hlink_next(l, hash);
    }
    zk_assert(l);
    return list_entry(l, struct inflight_request, by_key);
}

void inflight_remove(struct inflight *f, struct inflight_request *take)
{
    if (take->req) {
        htable_remove(&f->by_req, &take->by_key);
        f->begun -= take->is_begun;
    }
    list_remove(&take->link);
    free(take);
}

void inflight_init(struct inflight *f)
{
    list_init(&f->all);
    htable_init(&f->by_req);
}

void inflight_fini(struct inflight *f)
{
    list_for_each_safe (l, next, &f->all) {
        inflight_remove(f, list_entry(l, struct inflight_request, link));
    }
    htable_fini(&f->by_req);
}

/* ---- saving ---------------------------------------------------------------------------------- */

static void save_mark(struct record_log *log, enum record_type type, uint64_t unique)
{
    struct record r = record_begin(log, type, unique);
    record_end(&r);
}

static void save_request(struct record_log *log, const struct inflight_request *q)
{
    const struct fuse_in_header *header = inflight_header(q);
    size_t len = header->len;
    struct record r = record_begin(log, RECORD_REQUEST, header->unique);
    record_bytes(&r, header, &len);
    record_end(&r);
    if (q->is_begun) {
        save_mark(log, RECORD_BEGUN, header->unique);
    }
    if (q->has_succeeded) {
        save_mark(log, RECORD_REPLY, header->unique);
    }
}

/* Returns true if a READDIR or READDIRPLUS reply can be saved in the buffer that journal_entries
 * returns. These replies share one buffer because they would take too much space in the log. The
 * buffer can be reused once all earlier replies have been sent. The next daemon may then resend an
 * earlier reply with the wrong bytes, but the kernel rejects a second reply to a request. */
static bool may_use_entries(struct inflight *f, uint32_t opcode, const struct wire_reply *reply)
{
    bool is_free = atomic_load(&f->unsent) == 1; /* only this reply is unsent */
    return (opcode == FUSE_READDIRPLUS || opcode == FUSE_READDIR) && is_free && reply->len > 0 &&
           reply->len <= JOURNAL_ENTRIES_BYTES;
}

static void save_reply(struct inflight *f, struct journal *j, const struct fuse_in_header *header,
                       const struct action *m)
{
    struct wire_reply reply;
    if (!wire_reply_encode(m, header->opcode, &reply)) {
        return;
    }
    bool uses_entries = may_use_entries(f, header->opcode, &reply);
    struct record r =
        record_begin(&j->log, uses_entries ? RECORD_ENTRIES : RECORD_REPLY, header->unique);
    if (uses_entries) {
        memcpy(journal_entries(j), reply.body, reply.len);
        record_number(&r, (int64_t)reply.len);
    } else {
        record_number(&r, reply.error);
        record_bytes(&r, reply.body, &reply.len);
    }
    record_end(&r);
}

void inflight_save_all(struct inflight *f, struct record_log *log)
{
    for (int i = 0; i < JOURNAL_SLOTS; i++) {
        if (f->forgotten[i]) {
            save_mark(log, RECORD_REPLY, f->forgotten[i]);
        }
    }
    list_for_each (l, &f->all) {
        save_request(log, list_entry(l, struct inflight_request, link));
    }
}

void inflight_defer(struct inflight *f, struct record_log *log, const struct fuse_in_header *header)
{
    save_request(log, add(f, header, header->len));
}

void inflight_take_back(struct inflight *f, struct record_log *log, fuse_req_t req)
{
    struct inflight_request *q = find(f, req);
    f->begun -= q->is_begun;
    q->is_begun = false;
    save_request(log, q);
}

static bool is_answered(const struct op *op, const struct mount_actions *actions)
{
    for (size_t i = 0; i < actions->count; i++) {
        if (actions->all[i].req == op->req) {
            return true;
        }
    }
    return false;
}

static void keep(struct inflight *f, struct record_log *log, const struct op *op)
{
    struct inflight_source *source = op->source;
    struct inflight_request *q = source->saved;
    if (!q) {
        q = add(f, source->header, source->header->len);
        save_request(log, q);
    }
    source->saved = NULL;
    q->req = op->req;
    f->begun += q->is_begun;
    htable_insert(&f->by_req, &q->by_key, hash_of(q->req));
}

static void save_action(struct inflight *f, struct journal *j, const struct op *answered,
                        const struct action *m)
{
    struct record_log *log = &j->log;
    fuse_req_t req = m->kind == ACTION_BEGUN ? m->begun : m->req;
    if (!req) {
        return;
    }
    if (m->req) {
        atomic_fetch_add(&f->unsent, 1);
    }
    if (answered && req == answered->req) {
        save_reply(f, j, ((const struct inflight_source *)answered->source)->header, m);
        return;
    }
    struct inflight_request *q = find(f, req);
    if (m->req) {
        save_reply(f, j, inflight_header(q), m);
        inflight_remove(f, q);
    } else if (m->number) {
        q->has_succeeded = true;
        /* An empty record stands for a successful reply without a body. */
        save_mark(log, RECORD_REPLY, inflight_header(q)->unique);
    } else if (!q->is_begun) {
        q->is_begun = true;
        f->begun++;
        save_mark(log, RECORD_BEGUN, inflight_header(q)->unique);
    }
}

void inflight_save_step(struct inflight *f, struct journal *j, const struct op *op,
                        const struct mount_actions *actions)
{
    struct record_log *log = &j->log;
    struct inflight_source *source = op ? op->source : NULL;
    bool is_kept = op && op->req && !is_answered(op, actions);
    if (is_kept) {
        keep(f, log, op);
    } else if (op && !op->req) {
        save_mark(log, RECORD_REPLY, source->header->unique);
        if (source->slot >= 0) {
            f->forgotten[source->slot] = source->header->unique;
        }
    }
    for (size_t i = 0; i < actions->count; i++) {
        save_action(f, j, is_kept ? NULL : op, &actions->all[i]);
    }
    if (source && source->saved) {
        inflight_remove(f, source->saved);
        source->saved = NULL;
    }
}

/* ---- loading --------------------------------------------------------------------------------- */

static struct inflight_request *find_loaded(const struct htable *loaded, uint64_t unique)
{
    struct hlink *l = htable_first(loaded, unique / 2);
    return l ? list_entry(l, struct inflight_request, by_key) : NULL;
}

/* Adds a request from the journal, unless it is incomplete or already loaded. It also skips
 * FUSE_INTERRUPT requests, which are the only requests with odd ids. */
static void load_request(struct inflight *f, struct htable *loaded, const void *bytes, size_t len)
{
    struct fuse_in_header header = { .len = 0 };
    memcpy(&header, bytes, len < sizeof(header) ? len : sizeof(header));
    bool is_whole = header.len >= sizeof(header) && header.len <= len;
    if (is_whole && header.unique % 2 == 0 && !find_loaded(loaded, header.unique)) {
        htable_insert(loaded, &add(f, bytes, header.len)->by_key, header.unique / 2);
    }
}

static void send_saved_reply(const struct journal *j, struct record *r, int fd)
{
    size_t len = 0;
    if (r->type == RECORD_ENTRIES) {
        RECORD_FIELD(r, len);
        wire_reply_send(fd, r->id, 0, journal_entries(j), len <= JOURNAL_ENTRIES_BYTES ? len : 0);
        return;
    }
    int error = (int)record_number(r, 0);
    const void *body = record_bytes(r, NULL, &len);
    wire_reply_send(fd, r->id, error, body, len);
}

static void load_record(struct inflight *f, const struct journal *j, struct htable *loaded,
                        struct record *r, int fd)
{
    struct inflight_request *q = r->type >= RECORD_REQUEST ? find_loaded(loaded, r->id) : NULL;
    size_t len = 0;
    if (q && r->type == RECORD_REQUEST) {
        q->is_begun = false;
    } else if (r->type == RECORD_REQUEST) {
        const void *bytes = record_bytes(r, NULL, &len);
        load_request(f, loaded, bytes, len);
    } else if (q && r->type == RECORD_BEGUN) {
        q->is_begun = true;
    } else if (q && (r->type == RECORD_REPLY || r->type == RECORD_ENTRIES)) {
        if (!is_forget(inflight_header(q))) {
            send_saved_reply(j, r, fd);
        }
        htable_remove(loaded, &q->by_key);
        inflight_remove(f, q);
    }
}

/* Sorts the requests by their unique ids. An insertion sort suits this, because the log is almost
 * in order already. */
static void sort_by_arrival(struct list *all)
{
    list_for_each_safe (l, next, all) {
        uint64_t unique = inflight_header(list_entry(l, struct inflight_request, link))->unique;
        struct list *before = l->prev;
        while (before != all &&
               inflight_header(list_entry(before, struct inflight_request, link))->unique >
                   unique) {
            before = before->prev;
        }
        list_remove(l);
        list_push_front(before, l);
    }
}

void inflight_load(struct inflight *f, struct journal *j, int fd)
{
    struct htable loaded;
    struct record r;
    htable_init(&loaded);
    for (int i = 0; i < JOURNAL_SLOTS; i++) {
        load_request(f, &loaded, journal_slot(j, i), SESSION_REQUEST_BYTES_MAX);
    }
    const uint8_t *end = j->log.bytes + j->log.len;
    for (const uint8_t *at = j->log.bytes + j->start; record_next(&at, end, &r);) {
        load_record(f, j, &loaded, &r, fd);
    }
    htable_fini(&loaded);
    for (int i = 0; i < JOURNAL_SLOTS; i++) {
        /* If this request buffer holds a FORGET, mark it as processed, so that it is never run
         * twice. A FORGET that still has to run is saved in the journal's log from now on. */
        const struct fuse_in_header *header = journal_slot(j, i);
        f->forgotten[i] = is_forget(header) ? header->unique : 0;
    }
    list_for_each_safe (l, next, &f->all) {
        struct inflight_request *q = list_entry(l, struct inflight_request, link);
        const struct fuse_in_header *header = inflight_header(q);
        if (!is_forget(header) && !wire_reply_is_awaited(fd, header->unique)) {
            inflight_remove(f, q);
        }
    }
    sort_by_arrival(&f->all);
}
