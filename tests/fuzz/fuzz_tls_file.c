/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as a key store. It is read, or refused with a message that begins with its path. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/assert.h"
#include "common/security/tls_file.h"
#include "common/xalloc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    int fd = memfd_create("store", MFD_CLOEXEC);
    zk_assert(fd >= 0 && write(fd, data, len) == (ssize_t)len);
    char *path = xasprintf("/proc/self/fd/%d", fd);
    char *error = NULL;
    struct tls_file file;
    bool ok = tls_file_read(&file, path, "", &error);
    zk_assert(ok ? !error : error && strncmp(error, path, strlen(path)) == 0);
    tls_file_fini(&file);
    free(error);
    free(path);
    close(fd);
    return 0;
}
