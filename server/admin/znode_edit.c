/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/znode_edit.h"

#include <stdlib.h>

#include "common/proto/opcode.h"
#include "common/proto/records.h"

/* No other answer begins with it. */
enum { EDIT_XID = 1, CLOSE_XID = 2, AUTH_XID = -4 };

enum { SESSION_TIMEOUT_MS = 10000, PASSWD_BYTES = 16 };

void znode_edit_free(struct znode_edit *e)
{
    if (!e) {
        return;
    }
    free(e->path);
    free(e->user);
    free(e->password);
    free(e);
}

/* ---- what is sent ---------------------------------------------------------------------------- */

/* Where the length will stand. */
static size_t begin_frame(struct buf *out)
{
    size_t place = out->len;
    put_int(out, 0);
    return place;
}

static void end_frame(struct buf *out, size_t place)
{
    put_int_at(out, place, (int32_t)(out->len - place - 4));
}

static void print_connect(struct buf *out)
{
    static const uint8_t passwd[PASSWD_BYTES];
    const struct connect_request r = { .timeout_ms = SESSION_TIMEOUT_MS,
                                       .passwd = { passwd, PASSWD_BYTES } };
    size_t frame = begin_frame(out);
    connect_request_encode(out, &r);
    put_bool(out, false); /* a server that only reads is of no use */
    end_frame(out, frame);
}

static size_t begin_request(struct buf *out, int32_t xid, int32_t type)
{
    size_t frame = begin_frame(out);
    request_header_encode(out, &(struct request_header){ xid, type });
    return frame;
}

static void print_auth(const struct znode_edit *e, struct buf *out)
{
    struct buf proof = BUF_EMPTY;
    buf_printf(&proof, "%s:%s", e->user, e->password);
    size_t frame = begin_request(out, AUTH_XID, OP_AUTH);
    auth_packet_encode(out, &(struct auth_packet){
                                0, slice_of_str("digest"), { proof.data, (int32_t)proof.len } });
    end_frame(out, frame);
    buf_fini(&proof);
}

/* As zkCli.sh makes one: for everybody. */
static void print_create(const struct znode_edit *e, struct buf *out)
{
    const struct acl open = { 31, slice_of_str("world"), slice_of_str("anyone") };
    struct buf acl = BUF_EMPTY;
    acl_encode(&acl, &open);
    create_request_encode(
        out, &(struct create_request){
                 slice_of_str(e->path), e->data, { 1, { acl.data, (int32_t)acl.len } }, 0 });
    buf_fini(&acl);
}

static void print_edit(const struct znode_edit *e, struct buf *out)
{
    struct slice path = slice_of_str(e->path);
    size_t frame = begin_request(out, EDIT_XID, e->type);
    if (e->type == OP_CREATE) {
        print_create(e, out);
    } else if (e->type == OP_SET_DATA) {
        set_data_request_encode(out, &(struct set_data_request){ path, e->data, e->version });
    } else {
        delete_request_encode(out, &(struct delete_request){ path, e->version });
    }
    end_frame(out, frame);
}

void znode_edit_print(const struct znode_edit *e, struct buf *out)
{
    print_connect(out);
    print_auth(e, out);
    print_edit(e, out);
    end_frame(out, begin_request(out, CLOSE_XID, OP_CLOSE_SESSION));
}

/* ---- what is answered ------------------------------------------------------------------------ */

void znode_edit_take_answer(struct znode_edit *e, const struct buf *in)
{
    struct wire frames;
    wire_init(&frames, buf_head(in), buf_readable(in));
    while (!e->is_answered && wire_left(&frames) > 0) {
        struct slice frame = wire_slice(&frames);
        struct reply_header h;
        struct wire w;
        wire_init(&w, frame.data, slice_size(frame));
        if (reply_header_decode(&w, &h) && h.xid == EDIT_XID) {
            e->is_answered = true;
            e->err = h.err;
        }
    }
}
