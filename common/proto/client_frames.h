/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_CLIENT_FRAMES_H
#define COMMON_PROTO_CLIENT_FRAMES_H

/*
 * The client's side of ZooKeeper's client protocol: the session handshake and the framing of requests and replies. A
 * frame is a 32-bit length and that many bytes. Pure.
 */
#include "common/proto/wire.h"

/* Appends the ConnectRequest for a new session. */
void client_frame_put_connect(struct buf *out, int32_t timeout_ms, bool allows_read_only);
/* Whether the frame is a ConnectResponse that grants a session. */
bool client_frame_grants_session(struct slice frame);

/* Appends a RequestHeader. The caller appends the body, and passes the result to client_frame_end. */
size_t client_frame_begin(struct buf *out, int32_t xid, int32_t op);
void client_frame_end(struct buf *out, size_t begin);
/* Appends a whole request; body may be NULL. */
void client_frame_put_request(struct buf *out, int32_t xid, int32_t op, const struct buf *body);
/* Appends an addauth request, whose reply has XID_AUTH. */
void client_frame_put_auth(struct buf *out, const char *scheme, struct slice credentials);

enum { CLIENT_FRAME_LENGTH_BYTES = 4 };

/* Finds the first frame of in, without consuming it. 1: *frame is its content; 0: it is incomplete; -1: its length is
 * negative or above bytes_max. */
int client_frame_peek(const struct buf *in, int32_t bytes_max, struct slice *frame);

#endif
