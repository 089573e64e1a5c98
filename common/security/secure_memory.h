/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_SECURE_MEMORY_H
#define COMMON_SECURITY_SECURE_MEMORY_H

/*
 * Secure memory for passwords: whole pages that are excluded from core dumps and wiped when freed. Thread-safe.
 */
#include <stddef.h>
#include <sys/types.h>

/* Returns zeroed memory, or NULL with errno set. */
void *secure_memory_new(size_t size);
/* size: as above. NULL is fine. */
void secure_memory_free(void *memory, size_t size);

/* Reads a whole file into memory of that size. Its length, or -errno; -EFBIG if it is not smaller than the memory. */
ssize_t secure_memory_read_file(const char *path, char *memory, size_t size);

/* A copy, which secure_memory_free_text frees. Aborts without memory, as xstrdup. */
char *secure_memory_copy_text(const char *text) __attribute__((returns_nonnull));
/* NULL is fine. */
void secure_memory_free_text(char *text);

#endif
