/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_CLIENT_FRAMES_H
#define COMMON_PROTO_CLIENT_FRAMES_H

/*
 * Implements the client's side of the session handshake, and the framing of requests and replies,
 * in ZooKeeper's client protocol. A frame is a 32-bit length followed by that many bytes. This
 * module is pure (it does no I/O).
 */
#include "common/proto/wire.h"

/* Appends the ConnectRequest for a new session. */
void client_frame_put_connect(struct buf *out, int32_t timeout_ms, bool allows_read_only);
/* Returns true if the frame is a ConnectResponse that grants a session. */
bool client_frame_grants_session(struct slice frame);

/* Starts a request frame and appends its RequestHeader. The caller then appends the body, and
 * passes the returned offset to client_frame_end. */
size_t client_frame_begin(struct buf *out, int32_t xid, int32_t op);
void client_frame_end(struct buf *out, size_t begin);
/* Appends a complete request frame. body may be NULL. */
void client_frame_put_request(struct buf *out, int32_t xid, int32_t op, const struct buf *body);
/* Appends an addauth request. The server's reply to it has the xid XID_AUTH. */
void client_frame_put_auth(struct buf *out, const char *scheme, struct slice credentials);

enum { CLIENT_FRAME_LENGTH_BYTES = 4 };

/* Finds the first frame in the buffer `in`, without consuming it. Returns 1 and sets *frame to the
 * frame's content, 0 if the frame is still incomplete, or -1 if its length is negative or exceeds
 * bytes_max. */
int client_frame_peek(const struct buf *in, int32_t bytes_max, struct slice *frame);

#endif
