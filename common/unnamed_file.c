/* SPDX-License-Identifier: Apache-2.0 */
#include "common/unnamed_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/xalloc.h"

int unnamed_file_open(const char *dir)
{
    char *path = xasprintf("%s/tmp.XXXXXX", dir);
    int fd = mkostemp(path, O_CLOEXEC); /* O_TMPFILE is not used, because NFS lacks it */
    int err = -errno;
    if (fd >= 0) {
        unlink(path);
    }
    free(path);
    return fd >= 0 ? fd : err;
}

char *unnamed_file_path(int fd)
{
    return xasprintf("/proc/self/fd/%d", fd);
}
