/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_ZK_WRITE_H
#define FUSEFS_CORE_FILE_ZK_WRITE_H

/*
 * This module follows one ZooKeeper write until its outcome is known, even if the connection is
 * lost before the reply arrives. In that case it reads the znode back, and in_doubt.h decides what
 * has happened. If the write was not applied, it is sent again. If it was applied or refused, or if
 * the outcome remains unknown, the `done` callback receives that result.
 */
#include <stdbool.h>

#include "client/base/ensemble.h"
#include "fusefs/core/base/in_doubt.h"

struct core;

struct zk_write_outcome {
    /* ZOK, the error with which the write failed, or ZSYSTEMERROR if the outcome is unknown. */
    int rc;
    const struct zkc_result *reply; /* the last reply that was received */
    /* `reply` is the reply to the read that checked the write's outcome, and not to the write. */
    bool is_read_back;
};

/*
 * The callbacks of a write, each of which receives zk_write.arg. `send` and `read_back` must issue
 * a request with zk_write_on_reply as its callback and the struct zk_write as its argument.
 *
 * `send` is NULL for IN_DOUBT_AFTER_READ, where `read_back` decides whether to send the write
 * again. If `read_back` is NULL, the path is read with getData, or with exists if no bytes need to
 * be compared.
 */
struct zk_write_ops {
    void (*send)(void *arg);
    void (*read_back)(void *arg);
    void (*done)(void *arg, const struct zk_write_outcome *outcome);
};

/* The state of one write, which the writing operation embeds in its own struct. The operation sends
 * the first attempt itself, by calling its `send` callback. */
struct zk_write {
    struct core *core;
    const struct zk_write_ops *ops;
    void *arg;
    const char *path; /* borrowed */
    struct in_doubt_write change;
};

/* Handles the reply to the write, or to the read that checks whether the write was applied. This
 * function is a zkc_done_fn. */
void zk_write_on_reply(void *write, const struct zkc_result *result);

#endif
