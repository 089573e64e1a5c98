/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_BACKUP_H
#define SERVER_ADMIN_BACKUP_H

/* A snapshot of the tree as it is when it is asked for, for somebody elsewhere. Any thread, one at a time. */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"
#include "server/admin/admin_credentials.h"

struct backup {
    /* What is asked: */
    struct admin_credentials asker;
    bool is_kept; /* it stays here: only its zxid and size are wanted */
    /* The loop's: */
    struct list link;
    struct question *question; /* it belongs to */
    int64_t zxid;              /* that it must have */
    /* The answer: */
    int error;     /* 0 or -errno; -EACCES: this user may not see everything */
    int fd;        /* of the snapshot file, whoever has asked closes it */
    int64_t bytes; /* of it */
};

/* But for fd. NULL is fine. */
void backup_free(struct backup *b);

#endif
