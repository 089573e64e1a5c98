/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_LIBZOOKEEPER_ZKC_ADAPTOR_H
#define CLIENT_LIBZOOKEEPER_ZKC_ADAPTOR_H

/* What libzookeeper has, and its headers do not tell of. Private to zkc*.c. */
#include <zookeeper/zookeeper.h>

/* Sends what is queued, until the socket is full if timeout_ms is 0. */
int flush_send_queue(zhandle_t *zh, int timeout_ms);

/* What it keeps of a request that is to leave a watch. */
struct watch_request {
    watcher_fn watcher;
    void *context;
    void *(*choose_table)(zhandle_t *zh, int rc);
    const char *path; /* with the chroot */
};
/* Takes the watch in, if the answer's rc is as choose_table likes it. */
void activateWatcher(zhandle_t *zh, struct watch_request *request, int rc);
/* Choose that of watches of data, and of names, if there is a znode. */
void *data_result_checker(zhandle_t *zh, int rc);
void *child_result_checker(zhandle_t *zh, int rc);

#endif
