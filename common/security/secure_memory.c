/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/secure_memory.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#include "common/xalloc.h"

void *secure_memory_new(size_t size)
{
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) {
        return NULL;
    }
    if (madvise(memory, size, MADV_DONTDUMP) != 0) {
        int error = errno;
        munmap(memory, size);
        errno = error;
        return NULL;
    }
    return memory;
}

void secure_memory_free(void *memory, size_t size)
{
    if (memory) {
        explicit_bzero(memory, size);
        munmap(memory, size);
    }
}

char *secure_memory_copy_text(const char *text)
{
    size_t size = strlen(text) + 1;
    char *copy = secure_memory_new(size);
    xalloc_check(copy != NULL);
    return memcpy(copy, text, size);
}

void secure_memory_free_text(char *text)
{
    secure_memory_free(text, text ? strlen(text) + 1 : 0);
}
