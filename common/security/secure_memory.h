/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_SECURE_MEMORY_H
#define COMMON_SECURITY_SECURE_MEMORY_H

/* Memory for passwords: the kernel leaves it out of core dumps, and it is wiped in the end. Whole pages. Any thread. */
#include <stddef.h>
#include <sys/types.h>

/* Zeros. NULL: errno says why there is none. */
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
