/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_probe.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "client/address.h"
#include "client/probe_connection.h"

enum { WAIT_S = 2 };

static int open_line(struct probe_connection *l, const struct address *address,
                     const struct connection_plan *plan)
{
    struct connection_plan own = *plan;
    own.host = address->host;
    return probe_connection_open(l, address->text, WAIT_S, &own);
}

bool zkc_probe_is_writable(const struct address *address, const struct connection_plan *plan)
{
    struct probe_connection l;
    if (open_line(&l, address, plan) != 0) {
        return false;
    }
    char answer[2];
    bool is_writable = probe_connection_send(&l, "isro", 4) &&
                       probe_connection_recv(&l, answer, sizeof(answer)) &&
                       memcmp(answer, "rw", sizeof(answer)) == 0;
    probe_connection_close(&l);
    return is_writable;
}

/* ---- a session for one question ------------------------------------------------------------------------ */

/* Requests as they are on the wire: numbers of 32 bits, their length first. */
static const uint32_t connect_request[] = { 44, 0, 0, 0, 4000, 0, 0, 16, 0, 0, 0, 0 };
enum { XID_SYNC = 1, XID_CLOSE = 2, OP_SYNC = 9, OP_CLOSE = -11 };
static const uint32_t sync_request[] = { 13, XID_SYNC, OP_SYNC, 1 }; /* and a path of 1 byte */
static const uint32_t close_request[] = { 8, XID_CLOSE, (uint32_t)OP_CLOSE };
enum { REQUEST_WORDS_MAX = 12 };

static bool send_words(struct probe_connection *l, const uint32_t *words, size_t bytes)
{
    uint32_t out[REQUEST_WORDS_MAX];
    for (size_t i = 0; i < bytes / sizeof(*words); i++) {
        out[i] = htobe32(words[i]);
    }
    return probe_connection_send(l, out, bytes);
}

/* An answer to these is short. False: the line has ended, or what came is no answer. */
enum { ANSWER_BYTES_MAX = 64, ANSWER_BYTES_MIN = 16 };

static bool read_answer(struct probe_connection *l, unsigned char answer[ANSWER_BYTES_MAX])
{
    uint32_t len;
    if (!probe_connection_recv(l, &len, sizeof(len))) {
        return false;
    }
    len = be32toh(len);
    return len >= ANSWER_BYTES_MIN && len <= ANSWER_BYTES_MAX &&
           probe_connection_recv(l, answer, len);
}

int zkc_probe_zxid(const struct address *address, const struct connection_plan *plan, int64_t *zxid)
{
    struct probe_connection l;
    int err = open_line(&l, address, plan);
    if (err) {
        return err;
    }
    unsigned char answer[ANSWER_BYTES_MAX];
    struct {
        uint32_t xid;
        uint32_t zxid[2];
        uint32_t error;
    } header;
    err = -EIO;
    if (send_words(&l, connect_request, sizeof(connect_request)) && read_answer(&l, answer) &&
        send_words(&l, sync_request, sizeof(sync_request)) && probe_connection_send(&l, "/", 1) &&
        read_answer(&l, answer)) {
        memcpy(&header, answer, sizeof(header));
        err = header.error == 0 ? 0 : -EACCES;
        *zxid = (int64_t)((uint64_t)be32toh(header.zxid[0]) << 32 | be32toh(header.zxid[1]));
        send_words(&l, close_request, sizeof(close_request));
        read_answer(&l, answer); /* the session has ended then */
    }
    probe_connection_close(&l);
    return err;
}
