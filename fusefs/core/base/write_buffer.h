/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_WRITE_BUFFER_H
#define FUSEFS_CORE_BASE_WRITE_BUFFER_H

/* Bytes that were written and are not stored yet: those of an open file (handle_write.h), or of an in-memory file (memfile.h).
 * All zero is an empty buffer. Pure. */
#include <stdbool.h>
#include <stddef.h>

#include "fusefs/core/base/dirty.h"

struct write_buffer {
    char *data; /* owned; NULL while cap is 0 */
    size_t len;
    size_t cap;
    struct dirty_range unsaved; /* what the takeover state lacks */
};

void write_buffer_fini(struct write_buffer *buffer);

/* Raises the capacity to exactly cap, unless it is larger. False without memory. The functions below need no more memory. */
bool write_buffer_reserve(struct write_buffer *buffer, size_t cap);

/* Sets the length. New bytes are zero. */
void write_buffer_resize(struct write_buffer *buffer, size_t len);

/* Writes at the offset. A gap before it is filled with zeros. */
void write_buffer_write(struct write_buffer *buffer, size_t offset, const char *bytes, size_t len);

/* Inserts bytes at the start. */
void write_buffer_prepend(struct write_buffer *buffer, const char *bytes, size_t len);

/* Removes the first len bytes. */
void write_buffer_consume(struct write_buffer *buffer, size_t len);

/* Returns the bytes; never NULL. */
static inline const char *write_buffer_bytes(const struct write_buffer *buffer)
{
    return buffer->data ? buffer->data : "";
}

#endif
