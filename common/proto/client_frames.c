/* SPDX-License-Identifier: Apache-2.0 */
#include "common/proto/client_frames.h"

#include "common/proto/opcode.h"
#include "common/proto/records.h"

/* Appends a placeholder for a frame's length, and returns its offset. The offset is relative to the
 * buffer's head, so it stays valid when the buffer is compacted. */
static size_t reserve_length(struct buf *out)
{
    size_t begin = buf_readable(out);
    put_int(out, 0);
    return begin;
}

void client_frame_end(struct buf *out, size_t begin)
{
    size_t len = buf_readable(out) - begin - CLIENT_FRAME_LENGTH_BYTES;
    put_int_at(out, out->head + begin, (int32_t)len);
}

void client_frame_put_connect(struct buf *out, int32_t timeout_ms, bool allows_read_only)
{
    static const uint8_t no_passwd[16];
    const struct connect_request request = { .timeout_ms = timeout_ms,
                                             .passwd = { no_passwd, sizeof(no_passwd) } };
    size_t begin = reserve_length(out);
    connect_request_encode(out, &request);
    put_bool(out, allows_read_only);
    client_frame_end(out, begin);
}

bool client_frame_grants_session(struct slice frame)
{
    struct wire w;
    struct connect_response response;
    wire_init(&w, frame.data, slice_size(frame));
    return connect_response_decode(&w, &response) && response.timeout_ms > 0;
}

size_t client_frame_begin(struct buf *out, int32_t xid, int32_t op)
{
    size_t begin = reserve_length(out);
    request_header_encode(out, &(struct request_header){ xid, op });
    return begin;
}

void client_frame_put_request(struct buf *out, int32_t xid, int32_t op, const struct buf *body)
{
    size_t begin = client_frame_begin(out, xid, op);
    if (body) {
        buf_append(out, buf_head(body), buf_readable(body));
    }
    client_frame_end(out, begin);
}

void client_frame_put_auth(struct buf *out, const char *scheme, struct slice credentials)
{
    size_t begin = client_frame_begin(out, XID_AUTH, OP_AUTH);
    auth_packet_encode(out, &(struct auth_packet){ 0, slice_of_str(scheme), credentials });
    client_frame_end(out, begin);
}

int client_frame_peek(const struct buf *in, int32_t bytes_max, struct slice *frame)
{
    if (buf_readable(in) < CLIENT_FRAME_LENGTH_BYTES) {
        return 0;
    }
    struct wire w;
    wire_init(&w, buf_head(in), buf_readable(in));
    int32_t len = wire_int(&w);
    if (len < 0 || len > bytes_max) {
        return -1;
    }
    if (wire_left(&w) < (size_t)len) {
        return 0;
    }
    *frame = (struct slice){ w.at, len };
    return 1;
}
