/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_FILE_VALUE_H
#define CTL_CORE_FILE_VALUE_H

/* Holds in memory the contents of a file that may be missing. This module does no I/O. */
#include <stdbool.h>

#include "common/buf.h"

enum { FILE_VALUE_PADDING = '\n' };

/* A file's contents. A zeroed struct stands for a missing file, which has no bytes. */
struct file_value {
    bool exists;
    struct buf bytes;
};

void file_value_clear(struct file_value *v);
void file_value_copy(struct file_value *to, const struct file_value *from);
bool file_value_has_bytes(const struct file_value *v, const struct buf *bytes);
/* Returns true if both files exist and have the same bytes. */
bool file_value_equals(const struct file_value *a, const struct file_value *b);
/* Returns true if v is the value `written`, padded with newlines to the length of the longer value
 * `replaced`. A writer leaves such a value if it is killed before it truncates the file. Returns
 * false if v equals `replaced`. */
bool file_value_is_padded(const struct file_value *v, const struct file_value *written,
                          const struct file_value *replaced);

#endif
