/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/zk_write.h"

#include "common/assert.h"
#include "fusefs/core/step/zk_request.h"

static void read_back(struct zk_write *w)
{
    if (w->ops->read_back) {
        w->ops->read_back(w->arg);
    } else if (w->change.kind == IN_DOUBT_SET || w->change.kind == IN_DOUBT_CREATE) {
        zk_request_get(w->core, w->path, 0, zk_write_on_reply, w);
    } else {
        zk_assert(w->change.kind != IN_DOUBT_AFTER_READ);
        zk_request_exists(w->core, w->path, 0, zk_write_on_reply, w);
    }
}

void zk_write_on_reply(void *write, const struct zkc_result *result)
{
    struct zk_write *w = write;
    bool is_read_back = w->change.is_reading_back;
    int rc = in_doubt_step(&w->change, result->rc, result->stat, result->value, result->value_len);
    if (rc == IN_DOUBT_READ_BACK) {
        read_back(w);
    } else if (rc == IN_DOUBT_RESEND) {
        w->ops->send(w->arg);
    } else {
        w->ops->done(w->arg, &(struct zk_write_outcome){ rc, result, is_read_back });
    }
}
