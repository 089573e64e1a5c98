/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_ROLLBACK_H
#define SERVER_ADMIN_ROLLBACK_H

/* The request and the result of the command `restore` of Apache's AdminServer, with which a remote
 * client uploads a snapshot to replace the server's tree. The server handles the request twice:
 * first to decide whether the client may upload, and again when the snapshot has arrived. Any
 * thread may use the struct, but only one thread at a time. */
#include <jansson.h>
#include <stdint.h>

#include "server/admin/admin_credentials.h"

enum rollback_outcome {
    /* The tree was restored. Before the upload, this value means that the client may upload. */
    ROLLBACK_DONE,
    ROLLBACK_FORBIDDEN,
    /* Refused, because this server is a member of an ensemble, whose other members would still have
     * the old tree. */
    ROLLBACK_MEMBER,
    ROLLBACK_NOT_SERVING,
    ROLLBACK_BUSY,       /* another restore is in progress */
    ROLLBACK_UNREADABLE, /* the upload is not a complete snapshot */
    /* The snapshot could not be written, or the host's clock is wrong. The tree is unchanged. */
    ROLLBACK_FAILED,
    ROLLBACK_OUTCOMES,
};

struct rollback {
    /* These fields describe the client's request. */
    struct admin_credentials asker;
    int fd; /* owned; the uploaded snapshot, or -1 before the upload */
    /* These fields hold the result of the request. */
    enum rollback_outcome outcome;
    const char *reason; /* static text that explains ROLLBACK_UNREADABLE or ROLLBACK_FAILED */
    int64_t zxid;       /* the zxid of the restored tree, once the restore has succeeded */
};

struct rollback *rollback_new(void);
/* Frees the request and closes its snapshot file. Does nothing if r is NULL. */
void rollback_free(struct rollback *r);

/* Returns the HTTP status code for the outcome of the request. */
int rollback_status(const struct rollback *r);
void rollback_print(const struct rollback *r, json_t *out);

#endif
