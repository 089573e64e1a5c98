/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/write_buffer.h"

#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/try_alloc.h"

void write_buffer_fini(struct write_buffer *buffer)
{
    free(buffer->data);
}

bool write_buffer_reserve(struct write_buffer *buffer, size_t cap)
{
    if (cap <= buffer->cap) {
        return true;
    }
    char *data = try_realloc(buffer->data, cap);
    if (!data) {
        return false;
    }
    buffer->data = data;
    buffer->cap = cap;
    return true;
}

void write_buffer_resize(struct write_buffer *buffer, size_t len)
{
    zk_assert(len <= buffer->cap);
    if (len > buffer->len) {
        memset(buffer->data + buffer->len, 0, len - buffer->len);
        dirty_range_add(&buffer->unsaved, buffer->len, len);
    }
    buffer->len = len;
}

void write_buffer_write(struct write_buffer *buffer, size_t offset, const char *bytes, size_t len)
{
    if (offset + len > buffer->len) {
        write_buffer_resize(buffer, offset + len);
    }
    if (len > 0) {
        memcpy(buffer->data + offset, bytes, len);
        dirty_range_add(&buffer->unsaved, offset, offset + len);
    }
}

void write_buffer_prepend(struct write_buffer *buffer, const char *bytes, size_t len)
{
    zk_assert(buffer->len + len <= buffer->cap);
    if (len > 0) {
        memmove(buffer->data + len, buffer->data, buffer->len);
        memcpy(buffer->data, bytes, len);
        buffer->len += len;
        dirty_range_add(&buffer->unsaved, 0, buffer->len);
    }
}

void write_buffer_consume(struct write_buffer *buffer, size_t len)
{
    zk_assert(len <= buffer->len);
    if (len > 0) {
        buffer->len -= len;
        memmove(buffer->data, buffer->data + len, buffer->len);
        dirty_range_add(&buffer->unsaved, 0, buffer->len);
    }
}
