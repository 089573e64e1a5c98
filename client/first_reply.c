/* SPDX-License-Identifier: Apache-2.0 */
#include "client/first_reply.h"

#include "common/proto/opcode.h"
#include "common/proto/zk_err.h"
#include "client/reply_headers.h"

bool first_reply_take(struct first_reply *f, const struct reply_header_fields *head)
{
    bool is_first = f->has_session && !f->is_there && head->xid != XID_AUTH;
    f->has_session = true;
    f->is_there = f->is_there || is_first;
    return is_first && head->err == ZK_SESSION_CLOSED_REQUIRES_AUTH;
}
