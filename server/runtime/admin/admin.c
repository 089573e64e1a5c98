/* SPDX-License-Identifier: Apache-2.0 */
/* Queues admin requests from the client port (four-letter words) and from HTTP, and dispatches them. */
#include "server/runtime/admin/admin_internal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "server/admin/fourletter.h"
#include "server/runtime/admin/control_port.h"

/* ---- questions ------------------------------------------------------------------------------- */

/* On the admin thread. */
static void answer_all(void *arg, struct queue_item *chain)
{
    (void)arg;
    while (chain) {
        struct question *q = (struct question *)chain;
        chain = chain->next;
        q->answer(q);
    }
}

static void enqueue(struct admin *admin, struct question *q)
{
    q->item.next = NULL;
    *admin->last_waiting = &q->item;
    admin->last_waiting = &q->item.next;
}

static struct question *take_waiting(struct admin *admin)
{
    struct queue_item *item = admin->waiting;
    if (item) {
        admin->waiting = item->next;
        if (!admin->waiting) {
            admin->last_waiting = &admin->waiting;
        }
    }
    return (struct question *)item;
}

static void reset_server_stats(struct peer_stats *st)
{
    st->received = 0;
    st->sent = 0;
    st->reads_ms = (struct summary){ .count = 0 };
    st->updates_ms = (struct summary){ .count = 0 };
    st->answers = (struct message_sizes){ .count = 0 };
}

/* But for the connections, which are many. */
static void act(struct admin *admin, enum question_action action, int64_t trace_mask)
{
    if (action == ACT_RESET_SERVER &&
        (admin->rt->peer->is_serving || admin->rt->peer->is_read_only)) {
        reset_server_stats(&admin->rt->peer->stats);
    } else if (action == ACT_SET_TRACE_MASK) {
        admin->trace_mask = trace_mask;
    }
}

static void begin(struct admin *admin, struct question *q)
{
    act(admin, q->action, q->trace_mask);
    admin_collect_metrics(admin, &q->view);
    if (q->view.has_ensemble) {
        q->members = xstrdup(q->view.ensemble.members);
        q->view.ensemble.members = q->members;
    }
    admin_lists_begin(admin, &admin->copy, q);
}

static void take_sample(struct admin *admin)
{
    const struct peer_stats *st = &admin->rt->peer->stats;
    const struct recent_counters counters = { st->received,
                                              st->reads_ms.count + st->updates_ms.count,
                                              st->reads_ms.sum + st->updates_ms.sum,
                                              admin->rt->port.count };
    recent_note(&admin->recent, admin->rt->loop.now_ms, clock_wall_ms(), &counters);
}

/* One after the other, so that only one long list is in memory and in the making. */
bool admin_turn(struct admin *admin)
{
    control_port_turn(admin->control);
    if (recent_is_due(&admin->recent, admin->rt->loop.now_ms)) {
        take_sample(admin);
    }
    while (admin->copy.question || admin->waiting) {
        if (!admin->copy.question) {
            struct question *q = take_waiting(admin);
            if (q->znode && admin_read_znode(admin, q->znode)) {
                enqueue(admin, q); /* last, so that a search does not delay probes */
                return true;
            }
            begin(admin, q);
        }
        if (admin_lists_step(admin, &admin->copy)) {
            return true;
        }
        worker_push(&admin->worker, &admin->copy.question->item);
        admin->copy.question = NULL;
    }
    return false;
}

/* ---- four-letter words ----------------------------------------------------------------------- */

struct word_question {
    struct question q; /* first */
    struct admin *admin;
    uint64_t client_id; /* who has asked, if it is still there */
    uint8_t word[4];
    struct buf text;
};

/* On the admin thread. */
static void answer_word(struct question *q)
{
    struct word_question *w = (struct word_question *)q;
    fourletter_answer(w->word, w->admin->rt->cfg, &q->view, &q->lists, &w->text);
    thread_queue_push(&w->admin->answers, &q->item);
}

static void finish_word(struct admin *admin, struct word_question *w)
{
    struct client *c = peer_find_client(admin->rt->peer, w->client_id);
    if (c) {
        struct client_conn *conn = c->conn;
        buf_fini(conn->out);
        *conn->out = w->text;
        w->text = (struct buf)BUF_EMPTY;
        client_conn_finish(conn);
    }
    buf_fini(&w->text);
    question_fini(&w->q);
    free(w);
}

static void on_answers(void *arg, uint32_t events)
{
    struct admin *admin = arg;
    (void)events;
    struct queue_item *chain = thread_queue_pop_all(&admin->answers);
    while (chain) {
        struct word_question *w = (struct word_question *)chain;
        chain = chain->next;
        finish_word(admin, w);
    }
}

/* `stmk`: the mask stands behind the word, and has come with it or does not count. */
static int64_t trace_mask_behind(const struct admin *admin, const uint8_t *bytes, size_t len)
{
    struct wire w;
    wire_init(&w, bytes, len);
    int64_t mask = wire_long(&w);
    return wire_ok(&w) ? mask : admin->trace_mask;
}

static void ask_word(struct admin *admin, struct client_conn *conn, const uint8_t word[4],
                     const struct fourletter_plan *plan)
{
    struct word_question *w = xcalloc(1, sizeof(*w));
    w->q.wanted = plan->wanted;
    w->q.action = plan->action;
    w->q.answer = answer_word;
    w->admin = admin;
    w->client_id = ((const struct client *)conn->user)->id;
    memcpy(w->word, word, sizeof(w->word));
    client_conn_pause(conn, CLIENT_CONN_PAUSE_WORD);
    enqueue(admin, &w->q);
}

bool admin_on_word(struct admin *admin, struct client_conn *conn, const uint8_t *bytes, size_t len)
{
    if (!fourletter_is_word(bytes)) {
        return false;
    }
    struct server_view view;
    admin_collect_metrics(admin, &view);
    struct fourletter_plan plan = fourletter_plan(bytes, admin->rt->cfg, &view);
    if (plan.is_slow) {
        ask_word(admin, conn, bytes, &plan);
        return true;
    }
    view.trace_mask = trace_mask_behind(admin, bytes + 4, len - 4);
    act(admin, plan.action, view.trace_mask);
    fourletter_answer(bytes, admin->rt->cfg, &view, NULL, conn->out);
    return true;
}

/* ---- questions by HTTP ----------------------------------------------------------------------- */

static void on_questions(void *arg, uint32_t events)
{
    struct admin *admin = arg;
    (void)events;
    struct queue_item *chain = thread_queue_pop_all(&admin->questions);
    while (chain) {
        struct question *q = (struct question *)chain;
        chain = chain->next;
        if (q->edit) {
            admin_write_begin(admin, q);
        } else if (q->backup) {
            admin_backup_begin(admin, q);
        } else if (q->shed) {
            admin_shed(admin, q);
        } else if (q->rollback) {
            admin_restore_begin(admin, q);
        } else {
            enqueue(admin, q);
        }
    }
}

void admin_on_snapshot(struct admin *admin, int64_t zxid, int error)
{
    control_port_on_snapshot(admin->control, zxid, error);
    admin_backup_on_snapshot(admin, zxid, error);
}

/* ---- life ------------------------------------------------------------------------------------ */

/* A queue that the loop reads. 0 or -errno. */
static int open_queue(struct admin *admin, struct thread_queue *queue, struct loop_io *io,
                      void (*fn)(void *arg, uint32_t events))
{
    int err = thread_queue_init(queue);
    if (err < 0) {
        return err;
    }
    *io =
        (struct loop_io){ .fd = thread_queue_fd(queue), .events = EPOLLIN, .fn = fn, .arg = admin };
    err = loop_io_add(&admin->rt->loop, io);
    if (err < 0) {
        thread_queue_fini(queue);
    }
    return err;
}

static void close_queue(struct admin *admin, struct thread_queue *queue, struct loop_io *io)
{
    loop_io_remove(&admin->rt->loop, io);
    thread_queue_fini(queue);
}

void admin_init(struct admin *admin, struct runtime *rt, struct storage *storage,
                struct replication *replication)
{
    *admin = (struct admin){ .rt = rt, .storage = storage, .replication = replication };
    list_init(&admin->backups);
}

int admin_start(struct admin *admin)
{
    enum { TRACE_MASK = 306 }; /* Apache's */
    admin->trace_mask = TRACE_MASK;
    admin->last_waiting = &admin->waiting;
    list_init(&admin->edits);
    recent_init(&admin->recent, clock_now_ms());
    int err = open_queue(admin, &admin->answers, &admin->answers_io, on_answers);
    if (err < 0) {
        return err;
    }
    err = open_queue(admin, &admin->questions, &admin->questions_io, on_questions);
    if (err < 0) {
        goto err_answers;
    }
    err = worker_start(&admin->worker, "zk-admin", answer_all, NULL);
    if (err < 0) {
        goto err_questions;
    }
    audit_log_start(admin);
    admin->control = control_port_open(admin);
    err = admin_http_start(admin);
    if (err < 0) {
        admin_stop(admin);
    }
    return err;

err_questions:
    close_queue(admin, &admin->questions, &admin->questions_io);
err_answers:
    close_queue(admin, &admin->answers, &admin->answers_io);
    return err;
}

void admin_stop(struct admin *admin)
{
    control_port_close(admin->control);
    admin->control = NULL;
    thread_queue_close(&admin->questions);
    on_questions(admin, 0);
    admin_write_stop(admin);
    admin_on_snapshot(admin, 0, -ECANCELED);
    buf_fini(&admin->copy.path);
    buf_fini(&admin->copy.id_bytes);
    struct question *q = admin->copy.question;
    admin->copy.question = NULL;
    for (; q || (q = take_waiting(admin)) != NULL; q = NULL) {
        worker_push(&admin->worker, &q->item); /* with what it has got, or nothing: not serving */
    }
    audit_log_stop(admin);
    worker_stop(&admin->worker);
    admin_http_stop(admin);
    on_answers(admin, 0);
    close_queue(admin, &admin->questions, &admin->questions_io);
    close_queue(admin, &admin->answers, &admin->answers_io);
}
