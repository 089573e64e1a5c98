/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_QUESTION_H
#define SERVER_ADMIN_QUESTION_H

/*
 * Something that is asked of a running server, on its way through the threads. Nobody waits for
 * anybody, and the loop only copies:
 *
 *      whoever asks --> loop: figures at once, lists in slices --> admin thread: answer()
 *
 * A question belongs to the thread that has it; answer() ends it, or hands it on.
 */
#include "common/thread_queue.h"
#include "server/admin/admin_credentials.h"
#include "server/admin/backup.h"
#include "server/admin/lists.h"
#include "server/admin/rollback.h"
#include "server/admin/server_view.h"
#include "server/admin/shed.h"
#include "server/admin/znode_edit.h"
#include "server/admin/znode_view.h"

/* What the loop does besides, if it serves. */
enum question_action {
    ACT_NOT,
    ACT_RESET_CONNECTIONS, /* their figures begin anew */
    ACT_RESET_SERVER,      /* likewise */
    ACT_SET_TRACE_MASK,
};

struct question {
    struct queue_item item; /* first */
    unsigned wanted;        /* bits of enum list_kind */
    enum question_action action;
    int64_t trace_mask;
    /* owned; the login of the admin port's visitor, which limits the lists. NULL: no limit */
    struct admin_credentials *visitor;
    struct znode_view *znode; /* owned; NULL: none is asked for */
    struct znode_edit *edit;  /* likewise; answered when it is made, or refused */
    struct backup *backup;    /* likewise; answered when it is written */
    struct shed *shed;        /* likewise */
    struct rollback *rollback; /* likewise */
    void (*answer)(struct question *q);
    /* From here on the loop's: */
    struct server_view view;
    char *members; /* owned; for view.ensemble.members */
    struct server_lists lists;
};

/* What the loop has given to it. */
void question_fini(struct question *q);

#endif
