/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_LIBZOOKEEPER_PRIVATE_CALLS_H
#define CLIENT_LIBZOOKEEPER_PRIVATE_CALLS_H

/*
 * Wrappers for the functions of libzookeeper that its public headers do not declare
 * (docs/dev/libzookeeper.md).
 */
#include <zookeeper/zookeeper.h>

/* Sends libzookeeper's queued requests. If timeout_ms is 0, it stops when the socket is full.
 * Returns a ZooKeeper error code. */
int libzookeeper_flush(zhandle_t *zh, int timeout_ms);

enum libzookeeper_watch { LIBZOOKEEPER_DATA_WATCH, LIBZOOKEEPER_CHILD_WATCH };

/* Adds a watch to libzookeeper's table, as a successful read would, but sends no request. The path
 * must include the chroot. */
void libzookeeper_register_watch(zhandle_t *zh, enum libzookeeper_watch kind, const char *path,
                                 watcher_fn watcher, void *context);

/* Removes all watches on the path from libzookeeper's table, but sends no request. The path must
 * include the chroot. */
void libzookeeper_remove_watches(zhandle_t *zh, const char *path);

/* Closes a handle that uses libzookeeper's own threads. Unlike zookeeper_close alone, it also runs
 * the callbacks that those threads leave queued. */
void libzookeeper_close_threaded(zhandle_t *zh);

#endif
