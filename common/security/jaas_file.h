/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_JAAS_FILE_H
#define COMMON_SECURITY_JAAS_FILE_H

/*
 * Reads one section of a JAAS file (jaas.h) into secure memory (secure_memory.h), which keeps the
 * file's passwords out of core dumps. This module is thread-safe.
 */
#include "common/security/jaas.h"

struct jaas_file {
    struct jaas_section section;
    char *text; /* owned; the file's contents, allocated with secure_memory_new */
    size_t size;
};

/* Reads the named section from the JAAS file at path. Returns 1 if the section exists, and 0 if it
 * does not. After a result of 1, the caller frees *out with jaas_file_fini. If the file cannot be
 * read or parsed, returns -1 and sets *error to a message that the caller frees. */
int jaas_file_read(const char *path, const char *section, struct jaas_file *out, char **error);
/* Wipes and frees the file's contents. It is safe to call this on a struct that is all zeros. */
void jaas_file_fini(struct jaas_file *f);

#endif
