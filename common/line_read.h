/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_LINE_READ_H
#define COMMON_LINE_READ_H

#include <stdio.h>
#include <sys/types.h>

/* Reads a line like getline(3), but limits its length, and reports failures so that they cannot be
 * mistaken for the end of the file. Returns the line's length including its newline, 0 at the end
 * of the file, -EFBIG if the line is longer than len_max, or another -errno. The caller frees *line
 * in every case. The function does not lock the stream. */
ssize_t line_read(char **line, size_t *cap, size_t len_max, FILE *file);

#endif
