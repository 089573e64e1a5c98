/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_probe.h"

#include <errno.h>
#include <string.h>

#include "client/address.h"
#include "client/probe_connection.h"
#include "client/sync_session.h"
#include "common/proto/opcode.h"
#include "common/proto/zk_err.h"

enum { WAIT_S = 2 };

static struct connection_plan plan_for(const struct address *address,
                                       const struct connection_plan *plan)
{
    struct connection_plan own = *plan;
    own.host = address->host;
    return own;
}

bool zkc_probe_is_writable(const struct address *address, const struct connection_plan *plan)
{
    const struct connection_plan own = plan_for(address, plan);
    struct probe_connection l;
    if (probe_connection_open(&l, address->text, WAIT_S, &own) != 0) {
        return false;
    }
    char answer[2];
    bool is_writable = probe_connection_send(&l, "isro", 4) &&
                       probe_connection_recv(&l, answer, sizeof(answer)) &&
                       memcmp(answer, "rw", sizeof(answer)) == 0;
    probe_connection_close(&l);
    return is_writable;
}

static int sync_root(struct sync_session *s, int64_t *zxid)
{
    struct buf body = BUF_EMPTY;
    struct sync_reply reply;
    put_slice(&body, slice_of_str("/"));
    int err = sync_session_call(s, OP_SYNC, &body, &reply);
    buf_fini(&body);
    if (err == SYNC_SESSION_LOST) {
        return -EIO;
    }
    *zxid = reply.header.zxid;
    return err == ZK_OK ? 0 : -EACCES;
}

int zkc_probe_zxid(const struct address *address, const struct connection_plan *plan, int64_t *zxid)
{
    static const struct sync_session_settings settings = { .session_timeout_ms = 4000,
                                                           .reply_timeout_ms = WAIT_S * 1000,
                                                           .frame_bytes_max = 64 };
    int fd = probe_connection_dial(address->text, WAIT_S);
    if (fd < 0) {
        return fd;
    }
    const struct connection_plan own = plan_for(address, plan);
    struct sync_session s;
    sync_session_init(&s, &settings);
    int err = sync_session_open(&s, fd, &own) ? sync_root(&s, zxid) : -EIO;
    sync_session_fini(&s);
    return err;
}
