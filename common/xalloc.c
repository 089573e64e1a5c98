/* SPDX-License-Identifier: Apache-2.0 */
#include "common/xalloc.h"

#include <malloc.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "common/assert.h"
#include "common/log.h"

void xalloc_fail(void)
{
    log_error("memory",
              "out of memory, aborting; raise the memory limit of the process or add RAM");
    abort();
}

void *xmalloc(size_t size)
{
    void *p = malloc(size ? size : 1);
    xalloc_check(p != NULL);
    return p;
}

void *xcalloc(size_t count, size_t size)
{
    void *p = calloc(count ? count : 1, size ? size : 1);
    xalloc_check(p != NULL);
    return p;
}

void *xrealloc(void *ptr, size_t size)
{
    void *p = realloc(ptr, size ? size : 1);
    xalloc_check(p != NULL);
    return p;
}

void *xmemdup(const void *src, size_t len)
{
    void *p = xmalloc(len);
    if (len > 0) {
        memcpy(p, src, len);
    }
    return p;
}

char *xstrdup(const char *s)
{
    return xmemdup(s, strlen(s) + 1);
}

char *xstrndup(const char *src, size_t len)
{
    char *p = xmalloc(len + 1);
    if (len > 0) {
        memcpy(p, src, len);
    }
    p[len] = '\0';
    return p;
}

char *xvasprintf(const char *fmt, va_list ap)
{
    va_list again;
    va_copy(again, ap);
    int len = vsnprintf(NULL, 0, fmt, ap);
    zk_assert(len >= 0);
    char *s = xmalloc((size_t)len + 1);
    vsnprintf(s, (size_t)len + 1, fmt, again);
    va_end(again);
    return s;
}

char *xasprintf(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    char *s = xvasprintf(fmt, ap);
    va_end(ap);
    return s;
}

void xalloc_ahead(void)
{
    /* malloc keeps what is freed at the end of its heap, ready to be cut. The first block may be mapped for itself; once
     * one of that size was freed, the next comes from the heap. Larger ones never do. */
    enum { BLOCK_BYTES = (32 << 20) - 2 * 4096 };
    for (int i = 0; i < 2; i++) {
        void *block = xmalloc(BLOCK_BYTES);
        uintptr_t page = (uintptr_t)block & ~(uintptr_t)4095;
        madvise((void *)page, BLOCK_BYTES, MADV_HUGEPAGE);
        free(block);
    }
}

void xalloc_ahead_end(void)
{
    malloc_trim(0);
}
