/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_JAAS_FILE_H
#define COMMON_SECURITY_JAAS_FILE_H

/*
 * Reads one section of a JAAS file (jaas.h) into secure memory (secure_memory.h), which keeps its passwords out of
 * core dumps. Thread-safe.
 */
#include "common/security/jaas.h"

struct jaas_file {
    struct jaas_section section;
    char *text; /* owned; of common/security/secure_memory.h */
    size_t size;
};

/* 1: here it is, free it with jaas_file_fini; 0: the file has no such section; -1: *error says why the file is of no use, and
 * the caller frees it. */
int jaas_file_read(const char *path, const char *section, struct jaas_file *out, char **error);
/* Zeros are fine. */
void jaas_file_fini(struct jaas_file *f);

#endif
