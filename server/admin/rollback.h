/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_ROLLBACK_H
#define SERVER_ADMIN_ROLLBACK_H

/* A snapshot that somebody elsewhere wants in place of the tree: the command restore of Apache's AdminServer. It is asked for
 * twice: whether it may be sent, and once it is here. Any thread, one at a time. */
#include <jansson.h>
#include <stdint.h>

#include "server/admin/admin_credentials.h"

enum rollback_outcome {
    ROLLBACK_DONE, /* or, before the snapshot is here: it may be sent */
    ROLLBACK_FORBIDDEN,
    ROLLBACK_MEMBER, /* of an ensemble: the others have the old tree */
    ROLLBACK_NOT_SERVING,
    ROLLBACK_BUSY,       /* with another one */
    ROLLBACK_UNREADABLE, /* it is no whole snapshot */
    ROLLBACK_FAILED,     /* it could not be written: the tree is what it was */
    ROLLBACK_OUTCOMES,
};

struct rollback {
    /* What is asked: */
    struct admin_credentials asker;
    int fd; /* of the snapshot, owned; -1: it is not here yet */
    /* The answer: */
    enum rollback_outcome outcome;
    const char *reason; /* of UNREADABLE and FAILED; static text */
    int64_t zxid;       /* of the tree, once it is there */
};

struct rollback *rollback_new(void);
/* NULL is fine. */
void rollback_free(struct rollback *r);

/* The status of HTTP for this outcome. */
int rollback_status(const struct rollback *r);
void rollback_print(const struct rollback *r, json_t *out);

#endif
