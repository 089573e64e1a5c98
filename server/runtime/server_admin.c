/* SPDX-License-Identifier: Apache-2.0 */
/* What is asked of the server from outside, but for ZooKeeper's own requests: takes questions, has
 * them answered, brings the answers back. Loop thread, but for what says otherwise. */
#include "server/runtime/server_parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "server/admin/fourletter.h"
#include "server/runtime/server_control.h"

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

void server_admin_ask(struct server *s, struct question *q)
{
    q->item.next = NULL;
    *s->admin.last_waiting = &q->item;
    s->admin.last_waiting = &q->item.next;
}

static struct question *take_waiting(struct admin *a)
{
    struct queue_item *item = a->waiting;
    if (item) {
        a->waiting = item->next;
        if (!a->waiting) {
            a->last_waiting = &a->waiting;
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
static void act(struct server *s, enum question_action action, int64_t trace_mask)
{
    if (action == ACT_RESET_SERVER && (s->peer->is_serving || s->peer->is_read_only)) {
        reset_server_stats(&s->peer->stats);
    } else if (action == ACT_SET_TRACE_MASK) {
        s->admin.trace_mask = trace_mask;
    }
}

static void begin(struct server *s, struct question *q)
{
    act(s, q->action, q->trace_mask);
    server_fill_view(s, &q->view);
    if (q->view.has_ensemble) {
        q->members = xstrdup(q->view.ensemble.members);
        q->view.ensemble.members = q->members;
    }
    gathering_begin(s, &s->admin.gathering, q);
}

static void take_sample(struct server *s)
{
    const struct peer_stats *st = &s->peer->stats;
    const struct recent_counters counters = { st->received,
                                              st->reads_ms.count + st->updates_ms.count,
                                              st->reads_ms.sum + st->updates_ms.sum,
                                              s->port.count };
    recent_note(&s->admin.recent, s->loop.now_ms, clock_wall_ms(), &counters);
}

/* One after the other, so that only one long list is in memory and in the making. */
bool server_admin_turn(struct server *s)
{
    struct admin *a = &s->admin;
    control_port_turn(a->control);
    if (recent_is_due(&a->recent, s->loop.now_ms)) {
        take_sample(s);
    }
    while (a->gathering.question || a->waiting) {
        if (!a->gathering.question) {
            begin(s, take_waiting(a));
        }
        if (gathering_step(s, &a->gathering)) {
            return true;
        }
        worker_push(&a->worker, &a->gathering.question->item);
        a->gathering.question = NULL;
    }
    return false;
}

/* ---- four-letter words ----------------------------------------------------------------------- */

struct word_question {
    struct question q; /* first */
    struct server *server;
    uint64_t client_id; /* who has asked, if it is still there */
    uint8_t word[4];
    struct buf text;
};

/* On the admin thread. */
static void answer_word(struct question *q)
{
    struct word_question *w = (struct word_question *)q;
    fourletter_answer(w->word, w->server->cfg, &q->view, &q->lists, &w->text);
    thread_queue_push(&w->server->admin.answers, &q->item);
}

static void finish_word(struct server *s, struct word_question *w)
{
    struct client *c = peer_find_client(s->peer, w->client_id);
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
    struct server *s = arg;
    (void)events;
    struct queue_item *chain = thread_queue_pop_all(&s->admin.answers);
    while (chain) {
        struct word_question *w = (struct word_question *)chain;
        chain = chain->next;
        finish_word(s, w);
    }
}

/* `stmk`: the mask stands behind the word, and has come with it or does not count. */
static int64_t trace_mask_behind(const struct server *s, const uint8_t *bytes, size_t len)
{
    struct wire w;
    wire_init(&w, bytes, len);
    int64_t mask = wire_long(&w);
    return wire_ok(&w) ? mask : s->admin.trace_mask;
}

static void ask_word(struct server *s, struct client_conn *conn, const uint8_t word[4],
                     const struct fourletter_plan *plan)
{
    struct word_question *w = xcalloc(1, sizeof(*w));
    w->q.wanted = plan->wanted;
    w->q.action = plan->action;
    w->q.answer = answer_word;
    w->server = s;
    w->client_id = ((const struct client *)conn->user)->id;
    memcpy(w->word, word, sizeof(w->word));
    client_conn_pause(conn, CLIENT_CONN_PAUSE_WORD);
    server_admin_ask(s, &w->q);
}

bool server_admin_on_word(struct server *s, struct client_conn *conn, const uint8_t *bytes,
                          size_t len)
{
    if (!fourletter_is_word(bytes)) {
        return false;
    }
    struct server_view view;
    server_fill_view(s, &view);
    struct fourletter_plan plan = fourletter_plan(bytes, s->cfg, &view);
    if (plan.is_slow) {
        ask_word(s, conn, bytes, &plan);
        return true;
    }
    view.trace_mask = trace_mask_behind(s, bytes + 4, len - 4);
    act(s, plan.action, view.trace_mask);
    fourletter_answer(bytes, s->cfg, &view, NULL, conn->out);
    return true;
}

/* ---- questions by HTTP ----------------------------------------------------------------------- */

static void on_questions(void *arg, uint32_t events)
{
    struct server *s = arg;
    (void)events;
    struct queue_item *chain = thread_queue_pop_all(&s->admin.questions);
    while (chain) {
        struct question *q = (struct question *)chain;
        chain = chain->next;
        if (q->edit) {
            server_edit_begin(s, q);
        } else if (q->backup) {
            server_backup_begin(s, q);
        } else if (q->shed) {
            server_shed(s, q);
        } else if (q->rollback) {
            server_rollback_begin(s, q);
        } else {
            server_admin_ask(s, q);
        }
    }
}

/* ---- life ------------------------------------------------------------------------------------ */

/* A queue that the loop reads. 0 or -errno. */
static int open_queue(struct server *s, struct thread_queue *queue, struct loop_io *io,
                      void (*fn)(void *arg, uint32_t events))
{
    int err = thread_queue_init(queue);
    if (err < 0) {
        return err;
    }
    *io = (struct loop_io){ .fd = thread_queue_fd(queue), .events = EPOLLIN, .fn = fn, .arg = s };
    err = loop_io_add(&s->loop, io);
    if (err < 0) {
        thread_queue_fini(queue);
    }
    return err;
}

static void close_queue(struct server *s, struct thread_queue *queue, struct loop_io *io)
{
    loop_io_remove(&s->loop, io);
    thread_queue_fini(queue);
}

int server_admin_start(struct server *s)
{
    enum { TRACE_MASK = 306 }; /* Apache's */
    struct admin *a = &s->admin;
    a->trace_mask = TRACE_MASK;
    a->last_waiting = &a->waiting;
    list_init(&a->edits);
    recent_init(&a->recent, clock_now_ms());
    s->snapshotter.stats.last_zxid = s->recovered.snapshot_zxid;
    s->snapshotter.stats.last_wall_ms = clock_wall_ms();
    int err = open_queue(s, &a->answers, &a->answers_io, on_answers);
    if (err < 0) {
        return err;
    }
    err = open_queue(s, &a->questions, &a->questions_io, on_questions);
    if (err < 0) {
        goto err_answers;
    }
    err = worker_start(&a->worker, "zk-admin", answer_all, NULL);
    if (err < 0) {
        goto err_questions;
    }
    server_audit_start(s);
    a->control = control_port_open(s);
    err = server_http_start(s);
    if (err < 0) {
        server_admin_stop(s);
    }
    return err;

err_questions:
    close_queue(s, &a->questions, &a->questions_io);
err_answers:
    close_queue(s, &a->answers, &a->answers_io);
    return err;
}

void server_admin_stop(struct server *s)
{
    struct admin *a = &s->admin;
    control_port_close(a->control);
    a->control = NULL;
    thread_queue_close(&a->questions);
    on_questions(s, 0);
    server_edit_stop(s);
    server_backup_written(s, 0, -ECANCELED);
    buf_fini(&a->gathering.path);
    struct question *q = a->gathering.question;
    a->gathering.question = NULL;
    for (; q || (q = take_waiting(a)) != NULL; q = NULL) {
        worker_push(&a->worker, &q->item); /* with what it has got, or nothing: not serving */
    }
    server_audit_stop(s);
    worker_stop(&a->worker);
    server_http_stop(s);
    on_answers(s, 0);
    close_queue(s, &a->questions, &a->questions_io);
    close_queue(s, &a->answers, &a->answers_io);
}
