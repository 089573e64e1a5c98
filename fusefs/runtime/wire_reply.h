/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_WIRE_REPLY_H
#define FUSEFS_RUNTIME_WIRE_REPLY_H

/* FUSE replies in the kernel's format, for requests that libfuse in this process has never seen. */
#include <linux/fuse.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct action;

struct wire_reply {
    int error;        /* 0, or a positive errno */
    const void *body; /* in room, or borrowed from the action */
    size_t len;
    union {
        struct {
            struct fuse_entry_out entry;
            struct fuse_open_out open;
        };
        struct fuse_attr_out attr;
        struct fuse_write_out write;
    } room;
};

/* Encodes the reply to a request, with cache timeouts of zero. False if the request has changed nothing, and can be run again. */
bool wire_reply_encode(const struct action *m, uint32_t opcode, struct wire_reply *out);

/* Writes a message to /dev/fuse; with unique 0 error is a notification code. 0, or -errno: -ENOENT if it was answered. */
int wire_reply_send(int fd, uint64_t unique, int error, const void *body, size_t len);

/* Whether the kernel waits for the reply. If the caller has had a signal, FUSE_INTERRUPT is sent again. */
bool wire_reply_is_awaited(int fd, uint64_t unique);

#endif
