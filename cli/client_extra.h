/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_CLIENT_EXTRA_H
#define CLI_CLIENT_EXTRA_H

/*
 * What the shell can ask for beyond libzookeeper's functions; each waits for its answer. They return ZOK
 * or what failed. Most use the side session: a second session (client/sync_session.h) with the same server and
 * credentials, which stays open while it has persistent watches. Main thread.
 */
#include <stdbool.h>
#include <stdint.h>

#include "cli/client.h"
#include "common/proto/quota_text.h"

/* kind: WATCH_PERSISTENT or WATCH_RECURSIVE. */
int client_add_watch(struct client *c, const char *path, enum watch_kind kind);
/* Removes the watches of these kinds that this session has left at path, and reports each kind as an event.
 * is_local: also if there is no server to be told. ZNOWATCHER if there is none. */
int client_remove_watches(struct client *c, const char *path, unsigned kinds, bool is_local);
int client_count_descendants(struct client *c, const char *path, int32_t *count);
/* fn(arg, scheme, user) for each identity that the server sees. */
int client_who_am_i(struct client *c, void (*fn)(void *arg, const char *scheme, const char *user),
                    void *arg);
/* Calls fn for each quota on path or below it, also under a chroot. */
typedef void (*client_quota_fn)(void *arg, const char *path, const struct quota_limits *limits);
int client_list_quotas(struct client *c, const char *path, client_quota_fn fn, void *arg);
/* This session has made, or may have made, an ephemeral at path. */
void client_note_ephemeral(struct client *c, const char *path);
/* The ephemerals of this session whose paths begin with prefix, sorted: fn(arg, path) for each. Nobody
 * else makes any in this session, so those that were noted are looked at. */
int client_ephemerals(struct client *c, const char *prefix, void (*fn)(void *arg, const char *path),
                      void *arg);

#endif
