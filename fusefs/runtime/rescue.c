/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/runtime/rescue.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/mount.h"

static int write_all(int fd, const char *bytes, size_t len)
{
    while (len > 0) {
        ssize_t count = write(fd, bytes, len);
        if (count < 0 && errno != EINTR) {
            return errno;
        }
        bytes += count > 0 ? count : 0;
        len -= count > 0 ? (size_t)count : 0;
    }
    return fsync(fd) == 0 ? 0 : errno;
}

struct rescue {
    char folder[32];
    int count; /* the number of files handled so far */
};

static void rescue_file(void *arg, const char *path, const char *bytes, size_t len)
{
    struct rescue *r = arg;
    if (r->count++ == 0 && !mkdtemp(r->folder)) {
        log_error("scratch", "cannot create directory %s for unstored files: %s", r->folder,
                  strerror(errno));
    }
    char *to = xasprintf("%s/%d-%.200s", r->folder, r->count, name_base(path));
    int fd = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int err = fd < 0 ? errno : write_all(fd, bytes, len);
    if (fd >= 0) {
        close(fd);
    }
    if (err) {
        log_error("scratch",
                  "data lost: cannot store path=%s bytes=%zu in ZooKeeper, nor save it as %s: %s",
                  path, len, to, strerror(err));
    } else {
        log_error("scratch", "cannot store path=%s in ZooKeeper before unmounting; saved as %s",
                  path, to);
    }
    free(to);
}

void rescue_files(const struct core *core)
{
    mount_each_unstored(core, rescue_file, &(struct rescue){ .folder = "/var/tmp/zkfs-XXXXXX" });
}
