/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_SECURE_MEMORY_H
#define COMMON_SECURITY_SECURE_MEMORY_H

/*
 * Allocates secure memory for passwords: whole pages that are excluded from core dumps, and wiped
 * when they are freed. This module is thread-safe.
 */
#include <stddef.h>

/* Returns zeroed memory, or NULL with errno set. */
void *secure_memory_new(size_t size);
/* Wipes and frees a block from secure_memory_new. `size` must be the size with which the block was
 * allocated. `memory` may be NULL. */
void secure_memory_free(void *memory, size_t size);

/* Returns a copy of text in secure memory, which the caller frees with secure_memory_free_text.
 * Like xstrdup, it aborts if the allocation fails. */
char *secure_memory_copy_text(const char *text) __attribute__((returns_nonnull));
/* Wipes and frees a string from secure_memory_copy_text. text may be NULL. */
void secure_memory_free_text(char *text);

#endif
