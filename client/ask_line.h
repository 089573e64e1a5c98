/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ASK_LINE_H
#define CLIENT_ASK_LINE_H

/*
 * A connection for questions beside the session, for a thread that may wait: each call ends in time. It is spoken to as the
 * plan says.
 */
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "client/connection.h"

struct ask_line {
    int fd;                        /* -1: closed */
    struct connection *connection; /* owned */
};

/* address: in digits, as in struct address. wait_s: for each answer. 0 or -errno. */
int ask_line_open(struct ask_line *l, const char *address, int wait_s,
                  const struct connection_plan *plan);
void ask_line_close(struct ask_line *l);
/* All of it, or false. It may leave only when an answer is waited for. */
bool ask_line_send(struct ask_line *l, const void *data, size_t len);
bool ask_line_recv(struct ask_line *l, void *data, size_t len);
/* What has come, at most so much. Returns as recv does. */
ssize_t ask_line_recv_some(struct ask_line *l, void *data, size_t len, int flags);

#endif
