/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_OUTPUT_FILE_H
#define CLI_OUTPUT_FILE_H

/* A file that is replaced atomically, so that a failed export leaves the previous one. A new file has mode 0600. "-" is
 * standard output; devices and pipes are written directly. Failures are printed on standard error. */
#include <stdbool.h>
#include <stdio.h>

struct output_file {
    FILE *file;
    const char *name; /* borrowed */
    char *target;     /* name without symbolic links */
    char *temporary;  /* NULL if written directly */
};

bool output_file_open(struct output_file *out, const char *name);
/* Replaces the file if is_complete. False if a write has failed. */
bool output_file_close(struct output_file *out, bool is_complete);

#endif
