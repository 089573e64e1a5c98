/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_WIRE_REPLY_H
#define FUSEFS_RUNTIME_WIRE_REPLY_H

/* Encodes and sends FUSE replies in the kernel's wire format. A daemon that takes over a mount
 * needs this to reply to requests that its own libfuse has never seen. */
#include <linux/fuse.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct action;

struct wire_reply {
    int error;        /* 0, or a positive errno */
    const void *body; /* points into `room`, or is borrowed from the action */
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

/* Encodes the reply that the action describes, with cache timeouts of zero. Returns false if the
 * reply need not be saved, because the request changed nothing and can be run again. */
bool wire_reply_encode(const struct action *m, uint32_t opcode, struct wire_reply *out);

/* Writes a reply to /dev/fuse. If `unique` is 0, the message is a notification, and `error` is its
 * code. Returns 0 or -errno; -ENOENT means that the request already has its reply. */
int wire_reply_send(int fd, uint64_t unique, int error, const void *body, size_t len);

/* Returns true if the kernel is still waiting for the reply to this request. As a side effect, the
 * kernel resends FUSE_INTERRUPT if the request's caller has received a signal. */
bool wire_reply_is_awaited(int fd, uint64_t unique);

#endif
