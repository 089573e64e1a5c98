/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_XALLOC_H
#define COMMON_XALLOC_H

/*
 * Allocation that cannot fail: out of memory aborts the process. Lengths that come from outside are
 * checked against a limit before they get here. The caller frees with free().
 */
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

/* Logs "out of memory" and aborts. */
_Noreturn void xalloc_fail(void);

/* For allocations that a library makes. A macro, so that gcc's analyzer follows the condition. */
#define xalloc_check(is_allocated) ((is_allocated) ? (void)0 : xalloc_fail())

void *xmalloc(size_t size) __attribute__((malloc, returns_nonnull));
void *xcalloc(size_t count, size_t size) __attribute__((malloc, returns_nonnull));
void *xrealloc(void *ptr, size_t size) __attribute__((returns_nonnull));
void *xmemdup(const void *src, size_t len) __attribute__((returns_nonnull));
char *xstrdup(const char *s) __attribute__((malloc, returns_nonnull));
/* Copies exactly len bytes and adds a NUL; src may contain NULs. */
char *xstrndup(const char *src, size_t len) __attribute__((malloc, returns_nonnull));
char *xasprintf(const char *fmt, ...) __attribute__((format(printf, 1, 2), returns_nonnull));
char *xvasprintf(const char *fmt, va_list ap) __attribute__((format(printf, 1, 0), returns_nonnull));

/* Gets the heap ready for so many bytes in small pieces, in huge pages if the kernel has them: then it stops us once for
 * 2 MiB and not for every 4 KiB. One such stop is longer, so this is for what grows while nobody waits. */
enum { XALLOC_AHEAD_BYTES = 28 << 20 };
void xalloc_ahead(void);
/* Gives back what was got ready and not used: the kernel would fill it with huge pages by and by. */
void xalloc_ahead_end(void);

#endif
