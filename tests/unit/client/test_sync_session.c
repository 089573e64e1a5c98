/* SPDX-License-Identifier: Apache-2.0 */
/* The synchronous session and its frames, against scripted replies on a socket pair. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <sys/socket.h>
#include <unistd.h>

#include "client/sync_session.h"
#include "common/proto/client_frames.h"
#include "common/proto/opcode.h"
#include "common/proto/zk_err.h"

struct fixture {
    struct sync_session session;
    int server_fd;
    int event_count;
};

static void count_event(void *arg, int32_t type, struct slice path, int64_t zxid)
{
    struct fixture *f = arg;
    assert_int_equal(type, 3);
    assert_true(slice_eq_str(path, "/a"));
    assert_int_equal(zxid, 7);
    f->event_count++;
}

/* Frees content. */
static void send_frame(struct fixture *f, struct buf *content)
{
    struct buf frame = BUF_EMPTY;
    put_slice(&frame, (struct slice){ content->data, (int32_t)content->len });
    assert_int_equal(write(f->server_fd, frame.data, frame.len), frame.len);
    buf_fini(&frame);
    buf_fini(content);
}

static void send_reply(struct fixture *f, int32_t xid, int32_t err)
{
    struct buf b = BUF_EMPTY;
    reply_header_encode(&b, &(struct reply_header){ xid, 7, err });
    if (xid == XID_NOTIFICATION) {
        watcher_event_encode(&b, &(struct watcher_event){ .type = 3, .path = slice_of_str("/a") });
    }
    put_int(&b, 42);
    send_frame(f, &b);
}

/* A granted timeout of 0 refuses the session. */
static bool open_session(struct fixture *f, int32_t granted_ms)
{
    int fds[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    *f = (struct fixture){ .server_fd = fds[1] };
    /* Replies are written before they are awaited, so a short timeout cannot expire by chance. */
    const struct sync_session_settings settings = { .session_timeout_ms = 4000,
                                                    .reply_timeout_ms = 1,
                                                    .frame_bytes_max = 64,
                                                    .on_event = count_event,
                                                    .arg = f };
    sync_session_init(&f->session, &settings);
    struct buf b = BUF_EMPTY;
    connect_response_encode(&b, &(struct connect_response){ 0, granted_ms, 1, SLICE_EMPTY });
    send_frame(f, &b);
    return sync_session_open(&f->session, fds[0], &(struct connection_plan){ .host = "test" });
}

static void assert_lost(struct fixture *f, const char *error)
{
    assert_false(sync_session_is_open(&f->session));
    assert_string_equal(f->session.error, error);
    sync_session_fini(&f->session);
    close(f->server_fd);
}

static void test_replies_and_events(void **state)
{
    (void)state;
    struct fixture f;
    struct sync_reply reply;
    assert_true(open_session(&f, 4000));
    send_reply(&f, XID_AUTH, ZK_AUTH_FAILED);
    assert_int_equal(sync_session_auth(&f.session, "digest", "u:p"), ZK_AUTH_FAILED);
    send_reply(&f, XID_NOTIFICATION, ZK_OK);
    send_reply(&f, XID_PING, ZK_OK);
    send_reply(&f, 1, ZK_OK);
    send_reply(&f, XID_NOTIFICATION, ZK_OK);
    assert_int_equal(sync_session_call(&f.session, OP_WHO_AM_I, NULL, &reply), ZK_OK);
    assert_int_equal(wire_int(&reply.body), 42);
    assert_int_equal(f.event_count, 1);
    assert_true(sync_session_process_events(&f.session));
    assert_int_equal(f.event_count, 2);
    assert_int_equal(shutdown(f.server_fd, SHUT_WR), 0);
    assert_false(sync_session_process_events(&f.session));
    assert_lost(&f, "closed the connection");
}

static void test_failures_close_the_session(void **state)
{
    (void)state;
    struct fixture f;
    struct sync_reply reply;
    assert_false(open_session(&f, 0));
    assert_lost(&f, "gave no session");

    assert_true(open_session(&f, 4000));
    assert_int_equal(sync_session_call(&f.session, OP_WHO_AM_I, NULL, &reply), SYNC_SESSION_LOST);
    assert_int_equal(sync_session_auth(&f.session, "digest", "u:p"), SYNC_SESSION_LOST);
    assert_lost(&f, "does not answer");

    assert_true(open_session(&f, 4000));
    assert_int_equal(write(f.server_fd, "HTTP", 4), 4);
    assert_int_equal(sync_session_call(&f.session, OP_WHO_AM_I, NULL, &reply), SYNC_SESSION_LOST);
    assert_lost(&f, "does not speak ZooKeeper's protocol");
}

static void test_a_frame_survives_compaction_of_its_buffer(void **state)
{
    (void)state;
    static const uint8_t filler[200];
    struct buf out = BUF_EMPTY;
    struct slice frame;
    buf_append(&out, filler, sizeof(filler));
    buf_consume(&out, sizeof(filler) - 1);
    size_t begin = client_frame_begin(&out, 1, OP_SYNC);
    buf_append(&out, filler, sizeof(filler));
    assert_int_equal(out.head, 0);
    client_frame_end(&out, begin);
    buf_consume(&out, 1);
    assert_int_equal(client_frame_peek(&out, 208, &frame), 1);
    assert_int_equal(frame.len, 208);
    assert_int_equal(client_frame_peek(&out, 207, &frame), -1);
    out.len--;
    assert_int_equal(client_frame_peek(&out, 208, &frame), 0);
    buf_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_replies_and_events),
        cmocka_unit_test(test_failures_close_the_session),
        cmocka_unit_test(test_a_frame_survives_compaction_of_its_buffer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
