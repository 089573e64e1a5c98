/* SPDX-License-Identifier: Apache-2.0 */
#include "client/first_answer.h"

#include "common/proto/opcode.h"
#include "common/proto/zk_err.h"
#include "client/answer_heads.h"

bool first_answer_take(struct first_answer *f, const struct answer_head *head)
{
    bool is_first = f->has_session && !f->is_there && head->xid != XID_AUTH;
    f->has_session = true;
    f->is_there = f->is_there || is_first;
    return is_first && head->err == ZK_SESSION_CLOSED_REQUIRES_AUTH;
}
