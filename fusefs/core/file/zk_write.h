/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_ZK_WRITE_H
#define FUSEFS_CORE_FILE_ZK_WRITE_H

/*
 * Drives one ZooKeeper write to its outcome, also across lost connections. in_doubt.h makes the decisions.
 *
 *      send --reply--> done
 *        ^     |         ^
 *        |   lost        | applied, refused or unknown
 *        |     v         |
 *        +-- read back --+
 *     not applied
 */
#include <stdbool.h>

#include "client/base/ensemble.h"
#include "fusefs/core/base/in_doubt.h"

struct core;

struct zk_write_outcome {
    int rc;                         /* ZOK, a refusal, or ZSYSTEMERROR if it is unknown */
    const struct zkc_result *reply; /* the last one */
    bool is_read_back;              /* that is the reply to a read, and not to the write */
};

/* Each gets zk_write.arg. The first two issue a request whose callback is zk_write_on_reply, with the zk_write as its argument. */
struct zk_write_ops {
    void (*send)(
        void *arg); /* NULL for IN_DOUBT_AFTER_READ, whose read_back decides whether to send */
    void (*read_back)(
        void *arg); /* NULL: getData of the path, or exists if no bytes are compared */
    void (*done)(void *arg, const struct zk_write_outcome *outcome);
};

/* A member of the operation that writes. The operation calls its own send for the first attempt. */
struct zk_write {
    struct core *core;
    const struct zk_write_ops *ops;
    void *arg;
    const char *path; /* borrowed */
    struct in_doubt_write change;
};

/* Takes the reply to the write, or to the read behind it. A zkc_done_fn. */
void zk_write_on_reply(void *write, const struct zkc_result *result);

#endif
