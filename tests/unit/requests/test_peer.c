/* SPDX-License-Identifier: Apache-2.0 */
/* The core through its one door: events in, bytes and log entries out. */
#include "tests/unit/peer_world.h"

#include <ctype.h>
#include <malloc.h>
#include <time.h>

#include "server/core/reads.h"
#include "server/core/zxid.h"

/* ---- tests ------------------------------------------------------------------------------------------- */

static void test_L1_no_answer_before_the_log_is_durable(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    send_create(&w, c, 1, "/a", 0);
    expect_silence(c);
    assert_true(w.outbox.log_batch.len > 0);
    assert_null(data_tree_find(w.tree, slice_of_str("/a")));
    sync_log(&w);
    expect_reply(c, 1, 0);
    assert_non_null(data_tree_find(w.tree, slice_of_str("/a")));
    assert_int_equal(w.peer->stats.digest_mismatches, 0);
    close_conn(&w, c);
    world_fini(&w);
}

/* A letter for each action so far; capital if /e was in the tree at that moment. */
static char acted[32];

static void note_action(void *arg, const struct peer_action *a)
{
    static const char letters[] = {
        [PEER_DO_LOG] = 'l',         [PEER_DO_FLUSH] = 'f', [PEER_DO_SNAPSHOT] = 's',
        [PEER_DO_TELL_QUOTA] = 'q',  [PEER_DO_ZAB] = 'z',   [PEER_DO_AUDIT_WRITE] = 'w',
        [PEER_DO_AUDIT_SESSION_END] = 'e',
    };
    struct world *w = arg;
    size_t len = strlen(acted);
    bool has_node = data_tree_find(w->tree, slice_of_str("/e")) != NULL;
    char letter = (char)(has_node ? toupper(letters[a->type]) : letters[a->type]);
    if (len == 0 || acted[len - 1] != letter) {
        snprintf(acted + len, sizeof(acted) - len, "%c", letter);
    }
    outbox_take(&w->outbox, a);
}

static void test_actions_leave_in_order_and_see_the_tree_of_their_moment(void **state)
{
    (void)state;
    struct world w;
    struct peer_config config = world_config();
    config.act = note_action;
    config.act_arg = &w;
    config.is_audited = true;
    world_init_with(&w, &config);
    struct client *c = connected(&w);

    acted[0] = '\0';
    send_create(&w, c, 1, "/e", CREATE_EPHEMERAL);
    sync_log(&w);
    assert_string_equal(acted, "lWF");

    acted[0] = '\0';
    begin(&w, 2, OP_CLOSE_SESSION);
    send_frame(&w, c);
    sync_log(&w);
    assert_string_equal(acted, "LEwf");
    close_conn(&w, c);
    world_fini(&w);
}

static void test_W11_read_waits_for_own_writes_only(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *a = connected(&w);
    struct client *b = connected(&w);
    send_create(&w, a, 1, "/a", 0);
    send_read(&w, a, 2, OP_GET_DATA, "/a", false);
    send_set(&w, a, 3, "/a", "second");
    send_read(&w, a, 4, OP_GET_DATA, "/a", false);
    send_read(&w, b, 1, OP_EXISTS, "/a", false);
    expect_silence(a);
    expect_reply(b, 1, ZK_NO_NODE);
    sync_log(&w);
    expect_reply(a, 1, 0);
    expect_data(a, 2, "data");
    expect_reply(a, 3, 0);
    expect_data(a, 4, "second");
    expect_silence(a);
    close_conn(&w, a);
    close_conn(&w, b);
    world_fini(&w);
}

static void test_requests_before_the_session_is_settled_are_held(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *c = peer_client_open(w.peer, NULL, "127.0.0.1");
    struct path_request sync = { slice_of_str("/") };
    send_connect(&w, c, 0, SLICE_NULL, 0);
    send_read(&w, c, 1, OP_EXISTS, "/a", false);
    begin(&w, 2, OP_SYNC);
    path_request_encode(&w.frame, &sync);
    send_frame(&w, c);
    send_create(&w, c, 3, "/a", 0);
    send_read(&w, c, 4, OP_GET_DATA, "/a", false);
    sync_log(&w);
    /* The connect response has no reply header. */
    assert_true(buf_readable(&c->out) > 41);
    c->out.head += 41;
    expect_reply(c, 1, ZK_NO_NODE);
    expect_reply(c, 2, 0);
    expect_silence(c);
    sync_log(&w);
    expect_reply(c, 3, 0);
    expect_data(c, 4, "data");
    close_conn(&w, c);
    world_fini(&w);
}

static void test_the_connect_request_is_answered_before_the_ids_behind_it(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *clients[2];
    for (int i = 0; i < 2; i++) {
        clients[i] = peer_client_open(w.peer, NULL, "127.0.0.1");
        send_connect(&w, clients[i], 0, SLICE_NULL, 0);
        step(&w, (struct peer_event){ .type = PEER_CLIENT_AUTH,
                                      .auth = { clients[i], -4, i == 0, VEC_NULL } });
        expect_silence(clients[i]);
    }
    sync_log(&w);
    for (int i = 0; i < 2; i++) {
        assert_true(buf_readable(&clients[i]->out) > 41);
        clients[i]->out.head += 41;
        expect_reply(clients[i], -4, i == 0 ? ZK_OK : ZK_AUTH_FAILED);
        assert_int_equal(clients[i]->state, i == 0 ? CLIENT_READY : CLIENT_CLOSING);
        close_conn(&w, clients[i]);
    }
    world_fini(&w);
}

static void test_W7_event_comes_before_the_reply_that_caused_it(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *a = connected(&w);
    struct client *b = connected(&w);
    send_create(&w, a, 1, "/a", 0);
    sync_log(&w);
    buf_reset(&a->out);
    send_read(&w, a, 2, OP_GET_DATA, "/a", true);
    send_read(&w, b, 1, OP_GET_DATA, "/a", true);
    send_read(&w, b, 2, OP_GET_DATA, "/a", true);
    buf_reset(&a->out);
    buf_reset(&b->out);
    send_set(&w, a, 3, "/a", "new");
    sync_log(&w);
    send_read(&w, b, 3, OP_GET_DATA, "/a", false);
    expect_event(a, EVENT_NODE_DATA_CHANGED, "/a");
    expect_reply(a, 3, 0);
    expect_event(b, EVENT_NODE_DATA_CHANGED, "/a");
    expect_data(b, 3, "new");
    expect_silence(b);
    assert_int_equal(w.peer->watches.by_key.count, 0);
    close_conn(&w, a);
    close_conn(&w, b);
    world_fini(&w);
}

static void test_W4_resume_with_password_refuse_without(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *a = connected(&w);
    int64_t id = a->session_id;
    uint8_t passwd[SESSION_PASSWD_BYTES];
    session_password(id, passwd);
    struct client *thief = peer_client_open(w.peer, NULL, "127.0.0.1");
    send_connect(&w, thief, id, (struct slice){ (const uint8_t *)"0123456789abcdef", 16 }, 0);
    assert_int_equal(thief->state, CLIENT_CLOSING);
    assert_int_equal(a->state, CLIENT_READY);
    struct client *b = peer_client_open(w.peer, NULL, "127.0.0.1");
    send_connect(&w, b, id, (struct slice){ passwd, sizeof(passwd) }, 0);
    assert_int_equal(b->state, CLIENT_READY);
    assert_int_equal(a->state, CLIENT_CLOSING);
    struct client *stranger = peer_client_open(w.peer, NULL, "127.0.0.1");
    session_password(id + 77, passwd);
    send_connect(&w, stranger, id + 77, (struct slice){ passwd, sizeof(passwd) }, 0);
    assert_int_equal(stranger->state, CLIENT_CLOSING);
    assert_int_equal(session_count(&w.peer->sessions), 1);
    close_conn(&w, a);
    close_conn(&w, b);
    close_conn(&w, thief);
    close_conn(&w, stranger);
    world_fini(&w);
}

/* Between its question and the answer another epoch has begun, whose leader is asked again. */
static void test_W4_a_doubt_that_outlives_its_epoch_leaves_others_their_answers(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    uint8_t passwd[SESSION_PASSWD_BYTES];
    struct client *writer = connected(&w);
    struct client *other = connected(&w);
    struct client *unknown = peer_client_open(w.peer, NULL, "127.0.0.1");
    send_create(&w, writer, 1, "/a", 0); /* what both wait for */
    session_password(77, passwd);
    send_connect(&w, unknown, 77, (struct slice){ passwd, sizeof(passwd) }, 0);
    assert_int_equal(unknown->state, CLIENT_DOUBTED);
    begin(&w, 1, OP_SYNC);
    path_request_encode(&w.frame, &(struct path_request){ slice_of_str("/") });
    send_frame(&w, other);
    w.peer->zab.current_epoch++;
    sync_log(&w);
    expect_reply(writer, 1, 0);
    expect_reply(other, 1, 0);
    assert_int_equal(unknown->state, CLIENT_CLOSING);
    close_conn(&w, writer);
    close_conn(&w, other);
    close_conn(&w, unknown);
    world_fini(&w);
}

static void test_W5_client_from_the_future_is_closed_without_a_reply(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *c = peer_client_open(w.peer, NULL, "127.0.0.1");
    send_connect(&w, c, 0, SLICE_NULL, 1000);
    assert_int_equal(c->state, CLIENT_CLOSING);
    expect_silence(c);
    close_conn(&w, c);
    world_fini(&w);
}

static void test_W1_close_session_takes_pending_ephemerals(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    send_create(&w, c, 1, "/old", CREATE_EPHEMERAL);
    sync_log(&w);
    send_create(&w, c, 2, "/new", CREATE_EPHEMERAL);
    begin(&w, 3, OP_CLOSE_SESSION);
    send_frame(&w, c);
    send_create(&w, c, 4, "/late", CREATE_EPHEMERAL);
    buf_reset(&c->out);
    sync_log(&w);
    expect_reply(c, 2, 0);
    expect_reply(c, 3, 0);
    assert_int_equal(c->state, CLIENT_CLOSING);
    assert_int_equal(w.tree->ephemerals_count, 0);
    assert_null(data_tree_find(w.tree, slice_of_str("/late")));
    assert_int_equal(session_count(&w.peer->sessions), 0);
    assert_int_equal(w.peer->stats.digest_mismatches, 0);
    close_conn(&w, c);
    world_fini(&w);
}

static void test_W9_watches_go_with_their_connection_and_the_counts_with_them(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *a = connected(&w);
    struct client *b = connected(&w);
    send_create(&w, a, 1, "/a", 0);
    sync_log(&w);
    send_read(&w, a, 2, OP_GET_DATA, "/a", true);
    send_read(&w, a, 3, OP_EXISTS, "/none", true);
    send_read(&w, a, 4, OP_GET_CHILDREN, "/", true);
    send_read(&w, b, 1, OP_GET_DATA, "/a", true);
    const struct watch_table *table = &w.peer->watches;
    assert_int_equal(table->data_count, 3);
    assert_int_equal(table->child_count, 1);
    close_conn(&w, a);
    assert_int_equal(table->data_count, 1);
    assert_int_equal(table->child_count, 0);
    assert_int_equal(table->data_paths, 1);
    assert_int_equal(table->data_watchers, 1);
    begin(&w, 2, OP_CLOSE_SESSION);
    send_frame(&w, b);
    sync_log(&w);
    assert_int_equal(table->data_count, 0);
    assert_int_equal(table->data_watchers, 0);
    close_conn(&w, b);
    world_fini(&w);
}

/* Equal states give equal snapshots: no order of a hash table in a file. */
static void test_sessions_are_written_in_order_of_id(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    for (int64_t i = 0; i < 500; i++) {
        peer_restore_session(w.peer, i * 7919 % 500 + 1, 10000 + (int32_t)i, w.now_ms);
    }
    struct buf out = BUF_EMPTY;
    struct wire r;
    peer_encode_sessions(w.peer, &out);
    wire_init(&r, buf_head(&out), buf_readable(&out));
    assert_int_equal(wire_int(&r), 500);
    for (int64_t id = 1; id <= 500; id++) {
        assert_int_equal(wire_long(&r), id);
        assert_in_range(wire_int(&r), 10000, 10499);
    }
    assert_true(wire_ok(&r));
    assert_int_equal(wire_left(&r), 0);
    buf_fini(&out);
    world_fini(&w);
}

/* More ephemerals than a txn can list: all of them go, and every peer can read the txn. */
static void test_L11_close_session_with_too_many_ephemerals_to_list(void **state)
{
    (void)state;
    enum { COUNT = 20000 };
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    char path[150];
    for (int i = 0; i < COUNT; i++) {
        snprintf(path, sizeof(path), "/%0130d", i);
        send_create(&w, c, i, path, CREATE_EPHEMERAL);
        if (i % 100 == 0) {
            sync_log(&w);
        }
    }
    sync_log(&w);
    assert_int_equal(w.tree->ephemerals_count, COUNT);
    buf_reset(&c->out);
    begin(&w, COUNT, OP_CLOSE_SESSION);
    send_frame(&w, c);
    struct log_entry_head head;
    assert_true(w.outbox.log_batch.len > sizeof(head));
    memcpy(&head, buf_head(&w.outbox.log_batch), sizeof(head));
    assert_in_range(head.len, 2 * 0xfffff - 300, 2 * 0xfffff);
    sync_log(&w);
    expect_reply(c, COUNT, 0);
    assert_int_equal(w.tree->ephemerals_count, 0);
    assert_int_equal(session_count(&w.peer->sessions), 0);
    assert_int_equal(w.peer->stats.digest_mismatches, 0);
    close_conn(&w, c);
    world_fini(&w);
}

static void test_expiry_deletes_ephemerals_then_closes(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    struct client *other = connected(&w);
    send_create(&w, c, 1, "/e", CREATE_EPHEMERAL);
    sync_log(&w);
    send_read(&w, other, 1, OP_EXISTS, "/e", true);
    buf_reset(&other->out);
    for (int i = 0; i < 4; i++) {
        tick(&w, 2000);
        begin(&w, XID_PING, OP_PING);
        send_frame(&w, other);
        assert_int_equal(c->state, CLIENT_READY);
    }
    tick(&w, 2000);
    tick(&w, 2000);
    sync_log(&w);
    assert_int_equal(c->state, CLIENT_CLOSING);
    assert_int_equal(other->state, CLIENT_READY);
    assert_null(data_tree_find(w.tree, slice_of_str("/e")));
    for (int i = 0; i < 4; i++) {
        expect_reply(other, XID_PING, 0);
    }
    expect_event(other, EVENT_NODE_DELETED, "/e");
    assert_int_equal(w.peer->stats.expired_sessions, 1);
    close_conn(&w, c);
    close_conn(&w, other);
    world_fini(&w);
}

static void put_multi_op(struct world *w, int32_t type)
{
    struct multi_header h = { type, false, -1 };
    multi_header_encode(&w->frame, &h);
}

/* A rack loses its power: the time of processor is that of as many creates, not of their square. */
static void test_many_sessions_expire_at_once(void **state)
{
    (void)state;
    enum { COUNT = 20000, TIMES_MAX = 5 };
    struct world w;
    static struct client *clients[COUNT];
    char path[32];
    world_init(&w);
    clock_t began = clock();
    for (int i = 0; i < COUNT; i++) {
        clients[i] = connected(&w);
        snprintf(path, sizeof(path), "/e%d", i);
        send_create(&w, clients[i], 1, path, CREATE_EPHEMERAL);
        sync_log(&w);
    }
    clock_t created = clock();
    for (int i = 0; i < 10; i++) {
        tick(&w, 2000);
    }
    clock_t expired = clock();
    assert_int_equal(w.peer->stats.expired_sessions, COUNT);
    assert_true(expired - created < TIMES_MAX * (created - began));
    sync_log(&w);
    assert_int_equal(w.tree->ephemerals_count, 0);
    for (int i = 0; i < COUNT; i++) {
        close_conn(&w, clients[i]);
    }
    world_fini(&w);
}

static void test_failed_multi_changes_nothing_and_says_which(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    struct create_request good = { slice_of_str("/m"), SLICE_EMPTY, acl_open(), 0 };
    struct delete_request bad = { slice_of_str("/none"), -1 };
    struct multi_header end = { -1, true, -1 };
    begin(&w, 1, OP_MULTI);
    put_multi_op(&w, OP_CREATE);
    create_request_encode(&w.frame, &good);
    put_multi_op(&w, OP_DELETE);
    delete_request_encode(&w.frame, &bad);
    put_multi_op(&w, OP_CREATE);
    create_request_encode(&w.frame, &good);
    multi_header_encode(&w.frame, &end);
    send_frame(&w, c);
    send_create(&w, c, 2, "/m", 0); /* prepared while the multi is pending: it must not see /m */
    sync_log(&w);
    struct reply_header h;
    struct wire r = next_reply(c, &h);
    assert_int_equal(h.err, 0);
    static const int32_t codes[] = { 0, ZK_NO_NODE, ZK_RUNTIME_INCONSISTENCY };
    for (int i = 0; i < 3; i++) {
        struct multi_header sub;
        assert_true(multi_header_decode(&r, &sub));
        assert_int_equal(sub.type, -1);
        assert_int_equal(sub.err, codes[i]);
        assert_int_equal(wire_int(&r), codes[i]);
    }
    expect_reply(c, 2, 0);
    assert_int_equal(w.peer->stats.digest_mismatches, 0);
    close_conn(&w, c);
    world_fini(&w);
}

static void test_W2_sequence_counts_pending_creates(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    send_create(&w, c, 1, "/q", 0);
    for (int i = 0; i < 3; i++) {
        send_create(&w, c, 2 + i, "/q/n-", CREATE_SEQUENTIAL);
    }
    sync_log(&w);
    assert_non_null(data_tree_find(w.tree, slice_of_str("/q/n-0000000000")));
    assert_non_null(data_tree_find(w.tree, slice_of_str("/q/n-0000000002")));
    assert_int_equal(w.peer->stats.digest_mismatches, 0);
    close_conn(&w, c);
    world_fini(&w);
}

/* As ZooKeeper's documentation has it; Apache's servers stop at 2147483647. */
static void test_sequence_goes_on_behind_the_largest_number(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    const struct txn last = { .hdr = { .type = OP_CREATE },
                              .body.create = { slice_of_str("/n-2147483646"), SLICE_EMPTY,
                                               acl_open(), false, INT32_MAX } };
    data_tree_apply(w.tree, &last, NULL);
    struct client *c = connected(&w);
    for (int i = 0; i < 3; i++) {
        send_create(&w, c, 1 + i, "/n-", CREATE_SEQUENTIAL);
        sync_log(&w);
        expect_reply(c, 1 + i, 0);
    }
    assert_non_null(data_tree_find(w.tree, slice_of_str("/n-2147483647")));
    assert_non_null(data_tree_find(w.tree, slice_of_str("/n--2147483648")));
    assert_non_null(data_tree_find(w.tree, slice_of_str("/n--2147483647")));
    assert_int_equal(w.peer->stats.digest_mismatches, 0);
    close_conn(&w, c);
    world_fini(&w);
}

/* ---- long ACLs ----------------------------------------------------------------------------------------- */

/* count entries, all different. */
static void put_acl(struct buf *b, int32_t count, const char *scheme)
{
    char id[32];
    put_int(b, count);
    for (int32_t i = 0; i < count; i++) {
        snprintf(id, sizeof(id), "10.%d.%d.%d", i >> 16, i >> 8 & 255, i & 255);
        acl_encode(b, &(struct acl){ i + 1, slice_of_str(scheme), slice_of_str(id) });
    }
}

static void put_create(struct buf *b, const char *path, int32_t count, const char *scheme)
{
    put_slice(b, slice_of_str(path));
    put_slice(b, SLICE_EMPTY);
    put_acl(b, count, scheme);
    put_int(b, 0);
}

static void expect_token(struct client *c, int32_t xid, enum zk_err err, struct slice token)
{
    struct reply_header h;
    struct wire w = next_reply(c, &h);
    assert_int_equal(h.xid, xid);
    assert_int_equal(h.zxid, 0);
    assert_int_equal(h.err, err);
    struct slice found = wire_slice(&w);
    assert_true(wire_ok(&w) && wire_left(&w) == 0);
    assert_int_equal(found.len, token.len);
    assert_true(slice_eq(found, token));
}

static void step_sasl(struct world *w, struct client *c, int32_t xid, enum zk_err err,
                      struct slice token, struct vec ids)
{
    step(w, (struct peer_event){ .type = PEER_CLIENT_SASL, .sasl = { c, xid, err, token, ids } });
}

static void test_a_sasl_login_proves_an_id(void **state)
{
    (void)state;
    struct world w;
    struct peer_config config = world_config();
    config.acl_schemes.with_sasl = true;
    world_init_with(&w, &config);
    struct buf ids = BUF_EMPTY;
    id_encode(&ids, &(struct id){ slice_of_str("sasl"), slice_of_str("bob") });
    struct client *c = peer_client_open(w.peer, NULL, "127.0.0.1");
    send_connect(&w, c, 0, SLICE_NULL, 0);
    step_sasl(&w, c, 1, ZK_OK, slice_of_str("challenge"), VEC_NULL);
    step_sasl(&w, c, 2, ZK_OK, SLICE_NULL, (struct vec){ 1, { ids.data, (int32_t)ids.len } });
    expect_silence(c); /* the connect request comes first */
    sync_log(&w);
    c->out.head += 41;
    expect_token(c, 1, ZK_OK, slice_of_str("challenge"));
    expect_token(c, 2, ZK_OK, SLICE_NULL);
    begin(&w, 3, OP_CREATE);
    put_create(&w.frame, "/a", 1, "auth");
    send_frame(&w, c);
    sync_log(&w);
    expect_reply(c, 3, ZK_OK);
    struct client *other = connected(&w);
    send_read(&w, other, 1, OP_GET_DATA, "/a", false);
    expect_reply(other, 1, ZK_NO_AUTH);
    send_read(&w, c, 4, OP_GET_DATA, "/a", false);
    expect_reply(c, 4, ZK_OK);
    step_sasl(&w, other, 2, ZK_AUTH_FAILED, SLICE_NULL, VEC_NULL);
    expect_token(other, 2, ZK_AUTH_FAILED, SLICE_NULL);
    assert_int_equal(other->state, CLIENT_CLOSING);
    close_conn(&w, other);
    close_conn(&w, c);
    buf_fini(&ids);
    world_fini(&w);
}

static void prove_ids(struct world *w, struct client *c, int32_t count)
{
    struct buf ids = BUF_EMPTY;
    char id[16];
    for (int32_t i = 0; i < count; i++) {
        snprintf(id, sizeof(id), "u%d:x", i);
        id_encode(&ids, &(struct id){ slice_of_str("digest"), slice_of_str(id) });
    }
    step(w,
         (struct peer_event){ .type = PEER_CLIENT_AUTH,
                              .auth = { c, -4, true, { count, { ids.data, (int32_t)ids.len } } } });
    expect_reply(c, -4, 0);
    buf_fini(&ids);
}

/* What is pending has its parent's list in common with the tree. */
static void test_many_children_of_a_node_with_a_long_acl(void **state)
{
    (void)state;
    struct world w;
    struct peer_config config = world_config();
    config.acl_rules.skip = true;
    world_init_with(&w, &config);
    struct client *c = connected(&w);
    begin(&w, 1, OP_CREATE);
    put_create(&w.frame, "/a", 30000, "ip");
    send_frame(&w, c);
    size_t before = mallinfo2().uordblks;
    begin(&w, 2, OP_MULTI);
    for (int i = 0; i < 300; i++) {
        char path[16];
        snprintf(path, sizeof(path), "/a/%d", i);
        multi_header_encode(&w.frame, &(struct multi_header){ OP_CREATE, false, -1 });
        put_create(&w.frame, path, 1, "ip");
    }
    multi_header_encode(&w.frame, &(struct multi_header){ OP_ERROR, true, -1 });
    send_frame(&w, c);
    assert_true(mallinfo2().uordblks - before < 1 << 24);
    sync_log(&w);
    expect_reply(c, 1, 0);
    expect_reply(c, 2, 0);
    assert_int_equal(w.peer->stats.digest_mismatches, 0);
    close_conn(&w, c);
    world_fini(&w);
}

/* A follower sends them on with each write, and its leader takes no more. */
static void test_a_client_has_as_many_ids_as_a_request_may_carry(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    prove_ids(&w, c, QUORUM_IDS_MAX - 1); /* and its address */
    struct buf one = BUF_EMPTY;
    id_encode(&one, &(struct id){ slice_of_str("digest"), slice_of_str("more:x") });
    step(&w, (struct peer_event){ .type = PEER_CLIENT_AUTH,
                                  .auth = { c, -4, true, { 1, { one.data, (int32_t)one.len } } } });
    expect_reply(c, -4, ZK_AUTH_FAILED);
    assert_int_equal(c->id_count, QUORUM_IDS_MAX);
    assert_int_equal(c->state, CLIENT_CLOSING);
    buf_fini(&one);
    close_conn(&w, c);
    world_fini(&w);
}

/* The CPU time of ordinary creates in this build on this machine, as a unit of cost. */
static clock_t cost_of_creates(int count)
{
    struct world w;
    char path[32];
    world_init(&w);
    struct client *c = connected(&w);
    clock_t began = clock();
    for (int i = 0; i < count; i++) {
        snprintf(path, sizeof(path), "/e%d", i);
        send_create(&w, c, 1, path, CREATE_EPHEMERAL);
        sync_log(&w);
        expect_reply(c, 1, 0);
    }
    clock_t cost = clock() - began;
    close_conn(&w, c);
    world_fini(&w);
    return cost;
}

/* Who sends them must not hold up the others for seconds, nor take all memory. */
static void test_long_acls_cost_little(void **state)
{
    (void)state;
    clock_t cost_max = 30 * cost_of_creates(30000);
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    prove_ids(&w, c, 1000);
    clock_t began = clock();
    begin(&w, 1, OP_CREATE);
    put_create(&w.frame, "/a", 30000, "ip");
    send_frame(&w, c);
    begin(&w, 2, OP_CREATE);
    put_create(&w.frame, "/b", 30000, "auth"); /* 30 million entries */
    send_frame(&w, c);
    begin(&w, 3, OP_MULTI);
    for (int i = 0; i < 1000; i++) { /* 20 million */
        char path[16];
        snprintf(path, sizeof(path), "/c%d", i);
        multi_header_encode(&w.frame, &(struct multi_header){ OP_CREATE, false, -1 });
        put_create(&w.frame, path, 20, "auth");
    }
    multi_header_encode(&w.frame, &(struct multi_header){ OP_ERROR, true, -1 });
    send_frame(&w, c);
    assert_in_range(clock() - began, 0, cost_max);
    assert_true(w.peer->zab.leader.prep.multi_scratch.cap < 1 << 24);
    sync_log(&w);
    expect_reply(c, 1, 0);
    expect_reply(c, 2, ZK_MARSHALLING_ERROR);
    expect_reply(c, 3, ZK_MARSHALLING_ERROR);
    close_conn(&w, c);
    world_fini(&w);
}

static void test_unknown_opcode_is_unimplemented_and_the_connection_stays(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    /* 102: SASL, of which the core hears in another way. */
    static const int32_t unknown[] = {
        0, 13, 102, 500, OP_CREATE_SESSION, OP_DELETE_CONTAINER, 999
    };
    for (size_t i = 0; i < sizeof(unknown) / sizeof(unknown[0]); i++) {
        begin(&w, 7, unknown[i]);
        send_frame(&w, c);
        expect_reply(c, 7, ZK_UNIMPLEMENTED);
    }
    begin(&w, 8, OP_GET_DATA); /* no body */
    send_frame(&w, c);
    expect_reply(c, 8, ZK_MARSHALLING_ERROR);
    assert_int_equal(c->state, CLIENT_READY);
    close_conn(&w, c);
    world_fini(&w);
}

static void test_other_negative_counts_are_an_empty_vector(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    begin(&w, 1, OP_SET_ACL);
    put_slice(&w.frame, slice_of_str("/"));
    put_int(&w.frame, -2);
    put_int(&w.frame, -1);
    send_frame(&w, c);
    sync_log(&w);
    expect_reply(c, 1, ZK_INVALID_ACL);
    close_conn(&w, c);
    world_fini(&w);
}

static void send_large(struct world *w, struct client *c, int32_t xid)
{
    static const uint8_t data[400];
    struct set_data_request r = { slice_of_str("/a"), { data, sizeof(data) }, -1 };
    begin(w, xid, OP_SET_DATA);
    set_data_request_encode(&w->frame, &r);
    send_frame(w, c);
}

static void test_large_requests_in_process_are_limited(void **state)
{
    (void)state;
    struct world w;
    struct peer_config config = world_config();
    config.large_request_bytes = 100;
    config.large_requests_max = 1000;
    world_init_with(&w, &config);
    struct client *c = connected(&w);
    struct client *other = connected(&w);
    send_create(&w, c, 1, "/a", 0);
    send_large(&w, c, 2);
    send_large(&w, c, 3);
    assert_int_equal(c->state, CLIENT_READY);
    assert_true(w.peer->large_bytes > 800 && w.peer->large_bytes < 1000);
    send_large(&w, c, 4);
    assert_int_equal(c->state, CLIENT_CLOSING);
    send_create(&w, other, 1, "/small", 0);
    close_conn(&w, c);
    assert_int_equal(w.peer->large_bytes, 0);
    send_large(&w, other, 2);
    sync_log(&w);
    expect_reply(other, 1, 0);
    expect_reply(other, 2, 0);
    assert_int_equal(w.peer->large_bytes, 0);
    close_conn(&w, other);
    world_fini(&w);
}

static void test_oversized_request_is_answered_in_its_turn(void **state)
{
    (void)state;
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    send_create(&w, c, 1, "/a", 0);
    step(&w, (struct peer_event){ .type = PEER_CLIENT_OVERSIZED, .oversized = { c, 2 } });
    send_read(&w, c, 3, OP_EXISTS, "/a", false);
    expect_silence(c);
    sync_log(&w);
    expect_reply(c, 1, 0);
    expect_reply(c, 2, ZK_MARSHALLING_ERROR);
    expect_reply(c, 3, 0);
    close_conn(&w, c);
    world_fini(&w);
}

static void test_enforced_identity_comes_before_everything(void **state)
{
    (void)state;
    struct world w;
    struct peer_config config = world_config();
    struct buf schemes = BUF_EMPTY;
    put_slice(&schemes, slice_of_str("digest"));
    config.enforced_schemes = (struct vec){ 1, { schemes.data, (int32_t)schemes.len } };
    world_init_with(&w, &config);
    struct client *stranger = connected(&w);
    struct client *known = connected(&w);
    struct buf ids = BUF_EMPTY;
    id_encode(&ids, &(struct id){ slice_of_str("digest"), slice_of_str("bob:x") });
    step(&w,
         (struct peer_event){ .type = PEER_CLIENT_AUTH,
                              .auth = { known, -4, true, { 1, { ids.data, (int32_t)ids.len } } } });
    expect_reply(known, -4, 0);
    send_read(&w, known, 1, OP_EXISTS, "/", false);
    expect_reply(known, 1, 0);
    send_read(&w, stranger, 1, OP_EXISTS, "/", false);
    expect_reply(stranger, 1, ZK_SESSION_CLOSED_REQUIRES_AUTH);
    assert_int_equal(stranger->state, CLIENT_CLOSING);
    close_conn(&w, stranger);
    close_conn(&w, known);
    buf_fini(&ids);
    world_fini(&w);
    buf_fini(&schemes);
}

static void test_session_password_is_the_shared_one(void **state)
{
    (void)state;
    static const uint8_t expected[] = { 0xae, 0x63, 0x2a, 0x7e, 0xa3, 0xf6, 0x97, 0x62,
                                        0x3c, 0x41, 0x8f, 0xe2, 0x24, 0xf7, 0x8c, 0xec };
    uint8_t passwd[SESSION_PASSWD_BYTES];
    session_password(0x01000013ae740000, passwd);
    assert_memory_equal(passwd, expected, sizeof(expected));
}

/* ZAB-15: a later change may be active already when this one is delivered. */
static void test_a_reconfig_answers_what_its_txn_says(void **state)
{
    (void)state;
    static const char members[] = "server.1=h1:1:2\nversion=5";
    struct world w;
    world_init(&w);
    struct client *c = connected(&w);
    data_tree_set_config(w.tree, slice_of_str(members), 5, 0);
    assert_string_not_equal(w.peer->zab.ensemble.active->text, members);
    const struct apply_result r = { .top = { .type = OP_RECONFIG } };
    write_reply(w.peer, c, 1, &r);
    expect_data(c, 1, members);
    close_conn(&w, c);
    world_fini(&w);
}

static void zab(struct world *w, struct zab_event ev)
{
    step(w, (struct peer_event){ .type = PEER_ZAB, .zab = &ev });
}

static void hear(struct world *w, int64_t sid, enum server_state state, const char *members)
{
    const struct notification n = {
        state, 3, 0, 9, 6, NOTIFICATION_VERSION, slice_of_str(members)
    };
    zab(w, (struct zab_event){ .type = ZAB_ON_NOTIFICATION, .notification = { sid, &n } });
}

static void receive(struct world *w, int32_t type, int64_t zxid)
{
    const struct quorum_packet packet = { type, zxid, SLICE_NULL, VEC_NULL };
    zab(w, (struct zab_event){ .type = ZAB_ON_PACKET,
                               .packet = { w->peer->zab.learner.link, &packet } });
}

/* ZAB-15. Nobody has the txn 0x500000001 any more, but a leader had seen it, and it is in force. */
static void test_R10_a_change_whose_txn_was_lost_is_shown(void **state)
{
    (void)state;
    static const char members[] = "server.1=h1:1:2\nserver.2=h2:1:2\nserver.3=h3:1:2\n"
                                  "server.4=h4:1:2\nversion=500000001";
    struct world w;
    struct ensemble three;
    struct peer_config config = world_config();
    ensemble_init_voters(&three, 1, 3);
    config.ensemble = &three;
    config.is_reconfig_enabled = true;
    config.init_limit_ticks = 10;
    config.sync_limit_ticks = 5;
    world_init_with(&w, &config);
    const struct znode *shown = data_tree_find(w.tree, slice_of_str("/zookeeper/config"));
    hear(&w, 2, STATE_FOLLOWING, members);
    assert_int_equal(w.peer->zab.ensemble.active->version, 0x500000001);
    const char *text = w.peer->zab.ensemble.active->text;
    assert_false(slice_eq_str(znode_data(shown), text)); /* the txn may be on its way */
    hear(&w, 4, STATE_FOLLOWING, members);
    hear(&w, 3, STATE_LEADING, members);
    zab(&w, (struct zab_event){ .type = ZAB_ON_LINK_UP, .link = w.peer->zab.learner.link });
    receive(&w, ZAB_LEADERINFO, zxid_make(6, 0));
    receive(&w, ZAB_DIFF, 0);
    receive(&w, ZAB_NEWLEADER, zxid_make(6, 0));
    receive(&w, ZAB_UPTODATE, -1);
    assert_true(w.peer->is_serving);
    assert_true(slice_eq_str(znode_data(shown), text));
    assert_int_equal(shown->stat.mzxid, 0x500000001);
    world_fini(&w);
    ensemble_fini(&three);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_L1_no_answer_before_the_log_is_durable),
        cmocka_unit_test(test_actions_leave_in_order_and_see_the_tree_of_their_moment),
        cmocka_unit_test(test_W11_read_waits_for_own_writes_only),
        cmocka_unit_test(test_requests_before_the_session_is_settled_are_held),
        cmocka_unit_test(test_the_connect_request_is_answered_before_the_ids_behind_it),
        cmocka_unit_test(test_a_sasl_login_proves_an_id),
        cmocka_unit_test(test_W7_event_comes_before_the_reply_that_caused_it),
        cmocka_unit_test(test_W4_resume_with_password_refuse_without),
        cmocka_unit_test(test_W4_a_doubt_that_outlives_its_epoch_leaves_others_their_answers),
        cmocka_unit_test(test_W5_client_from_the_future_is_closed_without_a_reply),
        cmocka_unit_test(test_W1_close_session_takes_pending_ephemerals),
        cmocka_unit_test(test_W9_watches_go_with_their_connection_and_the_counts_with_them),
        cmocka_unit_test(test_sessions_are_written_in_order_of_id),
        cmocka_unit_test(test_L11_close_session_with_too_many_ephemerals_to_list),
        cmocka_unit_test(test_expiry_deletes_ephemerals_then_closes),
        cmocka_unit_test(test_many_sessions_expire_at_once),
        cmocka_unit_test(test_failed_multi_changes_nothing_and_says_which),
        cmocka_unit_test(test_W2_sequence_counts_pending_creates),
        cmocka_unit_test(test_sequence_goes_on_behind_the_largest_number),
        cmocka_unit_test(test_many_children_of_a_node_with_a_long_acl),
        cmocka_unit_test(test_a_client_has_as_many_ids_as_a_request_may_carry),
        cmocka_unit_test(test_long_acls_cost_little),
        cmocka_unit_test(test_unknown_opcode_is_unimplemented_and_the_connection_stays),
        cmocka_unit_test(test_large_requests_in_process_are_limited),
        cmocka_unit_test(test_other_negative_counts_are_an_empty_vector),
        cmocka_unit_test(test_oversized_request_is_answered_in_its_turn),
        cmocka_unit_test(test_enforced_identity_comes_before_everything),
        cmocka_unit_test(test_session_password_is_the_shared_one),
        cmocka_unit_test(test_a_reconfig_answers_what_its_txn_says),
        cmocka_unit_test(test_R10_a_change_whose_txn_was_lost_is_shown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
