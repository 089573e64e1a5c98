/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/find_program.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/buf.h"
#include "common/xalloc.h"

static const char default_path[] = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

static char *beside_us(const char *name)
{
    char self[PATH_MAX];
    ssize_t len = readlink("/proc/self/exe", self, sizeof(self) - 1);
    if (len <= 0) {
        return NULL;
    }
    self[len] = '\0';
    char *slash = strrchr(self, '/');
    if (slash == NULL) {
        return NULL;
    }
    return xasprintf("%.*s/%s", (int)(slash - self), self, name);
}

char *find_program(const char *name)
{
    char *found = beside_us(name);
    if (found != NULL && access(found, X_OK) == 0) {
        return found;
    }
    free(found);
    const char *path = getenv("PATH");
    if (path == NULL || *path == '\0') {
        path = default_path;
    }
    while (*path != '\0') {
        size_t len = strcspn(path, ":");
        /* Only absolute folders: the current one is the caller's, and a daemon leaves it. */
        if (*path == '/') {
            found = xasprintf("%.*s/%s", (int)len, path, name);
            if (access(found, X_OK) == 0) {
                return found;
            }
            free(found);
        }
        path += len + (path[len] == ':' ? 1 : 0);
    }
    return NULL;
}

void find_program_exclude(const char *mountpoint)
{
    const char *path = getenv("PATH");
    if (path == NULL) {
        return;
    }
    struct buf kept = BUF_EMPTY;
    size_t prefix_len = strlen(mountpoint);
    while (*path != '\0') {
        size_t len = strcspn(path, ":");
        bool is_below = len >= prefix_len && strncmp(path, mountpoint, prefix_len) == 0 &&
                        (len == prefix_len || path[prefix_len] == '/');
        if (!is_below) {
            buf_printf(&kept, "%s%.*s", buf_readable(&kept) > 0 ? ":" : "", (int)len, path);
        }
        path += len + (path[len] == ':' ? 1 : 0);
    }
    char *text = buf_take_str(&kept);
    setenv("PATH", *text != '\0' ? text : default_path, 1);
    free(text);
}
