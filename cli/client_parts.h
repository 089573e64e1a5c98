/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_CLIENT_PARTS_H
#define CLI_CLIENT_PARTS_H

/* What the files of client.h share. */
#include "cli/client.h"

/* libzookeeper's thread: queues the event. */
void client_on_watch(zhandle_t *zh, int type, int state, const char *path, void *ctx);
/* A new session in the place of one that has expired. */
void client_renew(struct client *c);
/* Hands on what a watch has seen, once for all watches that see it. */
void client_tell(struct client *c, int type, const char *path, int64_t zxid);
bool client_has_persistent_watches(const struct client *c);
enum { SIDE_TIMEOUT_S = 5 }; /* of the side session, to connect and for each reply */

/* The side session has lost the connection, or was never opened: opens it, with its watches. */
bool client_open_side(struct client *c);

#endif
