/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_DATA_FILE_H
#define CLI_DATA_FILE_H

/* A znode's data from and to a file, every byte as it is; "-" is standard input or output. Says on standard
 * error what fails. */
#include <stdbool.h>

/* More than any server takes: jute.maxbuffer is 1 MB, seldom some more. */
enum { DATA_BYTES_MAX = 1 << 28 };

/* The caller frees *data. */
bool data_file_read(const char *name, char **data, int *len);
/* len -1, null data, is an empty file. */
bool data_file_write(const char *name, const char *data, int len);

#endif
