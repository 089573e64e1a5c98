/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_LIBZOOKEEPER_CORK_H
#define CLIENT_LIBZOOKEEPER_CORK_H

/*
 * libzookeeper wakes its I/O thread with a system call for each request that it queues. The requests that a thread makes
 * between cork_begin and cork_end share one wake-up. Meanwhile that thread must use only one handle, and must neither close it
 * nor wait for a reply.
 */
#include <zookeeper/zookeeper.h>

void cork_begin(void);
void cork_end(void);

/* mk/libzookeeper.mk redirects the library's calls of adaptor_send_queue to this. */
int cork_send_queue(zhandle_t *zh, int timeout_ms);

#endif
