/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_OUTPUT_FILE_H
#define CLI_OUTPUT_FILE_H

/* Writes the output file of an export. The file is replaced atomically, so that a failed export
 * leaves the previous file intact. A new file gets mode 0600. The name "-" means standard output,
 * and devices and pipes are written directly. The functions print their errors on standard
 * error. */
#include <stdbool.h>
#include <stdio.h>

struct output_file {
    FILE *file;
    const char *name; /* borrowed; the file name as the caller gave it */
    char *target;     /* the name with symbolic links resolved */
    char *temporary; /* the path of the temporary file, or NULL if the output is written directly */
};

bool output_file_open(struct output_file *out, const char *name);
/* Closes the output. If is_complete is true, the temporary file replaces the target file; otherwise
 * it is deleted. Returns false if writing or replacing the file failed. */
bool output_file_close(struct output_file *out, bool is_complete);

#endif
