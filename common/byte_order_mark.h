/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_BYTE_ORDER_MARK_H
#define COMMON_BYTE_ORDER_MARK_H

/* Detects the byte-order mark that Windows editors write at the start of a text file, for parsers
 * whose text does not come from text_file.h. This module is pure (it does no I/O). */
#include <stddef.h>
#include <string.h>

/* Returns the length of the UTF-8 byte-order mark at the start of text: 3, or 0 if there is
 * none. */
static inline size_t byte_order_mark_len(const void *text, size_t len)
{
    return len >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
}

#endif
