/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_LIBZOOKEEPER_CORK_H
#define CLIENT_LIBZOOKEEPER_CORK_H

/*
 * Batches the wake-ups of libzookeeper's I/O thread. The library normally wakes that thread with a
 * system call for each request that it queues. All requests that a thread makes between cork_begin
 * and cork_end share one wake-up. Between these two calls, the calling thread must use only one
 * handle, and must neither close the handle nor wait for a reply.
 */
#include <zookeeper/zookeeper.h>

void cork_begin(void);
void cork_end(void);

/* mk/libzookeeper.mk redirects libzookeeper's calls of adaptor_send_queue to this function. */
int cork_send_queue(zhandle_t *zh, int timeout_ms);

#endif
