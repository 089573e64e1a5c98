/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_DATA_FILE_H
#define CLI_DATA_FILE_H

/* A znode's data from and to a file, every byte as it is; "-" is standard input or output. Says on standard
 * error what fails. */
#include <stdbool.h>
#include <stddef.h>

/* More than any server takes: jute.maxbuffer is 1 MB, seldom some more. */
enum { DATA_BYTES_MAX = 1 << 28 };

/* Whether the process may allocate what it takes to parse and send an input of len bytes with so many words or JSON values.
 * jansson crashes or spins when an allocation fails, and our own copies abort, so this is asked first. */
bool data_fits_memory(size_t len, size_t token_count);
/* The cause of this error of line_read. */
const char *data_line_error(int err);

/* The caller frees *data. */
bool data_file_read(const char *name, char **data, int *len);
/* len -1, null data, is an empty file. */
bool data_file_write(const char *name, const char *data, int len);

#endif
