/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_TEXT_FILE_H
#define COMMON_TEXT_FILE_H

/* Reads a text file that a user has written. The caller provides the memory, and no other copy is
 * made, so the file may hold a password. This module is thread-safe. */
#include <stddef.h>
#include <sys/types.h>

/* Every line of UTF-16 has a NUL byte, so one check refuses both. */
#define TEXT_FILE_NUL_FAULT "has a NUL byte or is saved as UTF-16; save it as UTF-8"

/* Reads the whole file into `text`, which has `size` bytes, as a string without a UTF-8 byte order
 * mark at its start. Returns the string's length, -EFBIG if the file is not smaller than `size`,
 * -EILSEQ if it has a NUL byte, or another -errno. */
ssize_t text_file_read(const char *path, char *text, size_t size);
/* Works like text_file_read on an open descriptor, and leaves it open. */
ssize_t text_file_read_fd(int fd, char *text, size_t size);

/* Returns the cause of a failure of these functions, to be printed after "PATH: ". */
const char *text_file_error(ssize_t err);

#endif
