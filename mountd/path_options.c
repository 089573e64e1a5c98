/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/path_options.h"

#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/log.h"
#include "common/xalloc.h"
#include "mountd/embedded.h"
#include "mountd/mountpoint.h"

#define AT(field) offsetof(struct mountd_options, field)

/* The options that name local files, except for kerberos_ccache=. refused_from is the first
 * start_kind for which the option's path must be outside the mount point. Most options have this
 * restriction only when the daemon takes over a running mount. A daemon that makes a new mount
 * reads its credentials before it mounts, and writes its pid file once it is serving. */
static const struct {
    const char *name;
    size_t offset;
    enum start_kind refused_from;
} rows[] = {
    { "embedded", AT(embedded_dir), START_TAKEOVER },
    { "cache_dir", AT(fs.cache_dir), START_FOREGROUND },
    { "log_file", AT(log_file), START_BACKGROUND },
    { "pid_file", AT(pid_file), START_TAKEOVER },
    { "auth_file", AT(fs.auth_file), START_TAKEOVER },
    { "jaas", AT(fs.security.jaas), START_TAKEOVER },
    { "kerberos_keytab", AT(fs.security.keytab), START_TAKEOVER },
    { "tls_password_file", AT(fs.security.password_file), START_TAKEOVER },
    { "tls_ca", AT(fs.security.files.trust_store.location), START_TAKEOVER },
    { "tls_cert", AT(fs.security.files.key_store.location), START_TAKEOVER },
    { "tls_key", AT(fs.security.files.key_store.key_location), START_TAKEOVER },
};

enum { ROW_COUNT = sizeof(rows) / sizeof(rows[0]) };

void path_options_make_absolute(struct mountd_options *o)
{
    char *cwd = getcwd(NULL, 0);
    for (size_t i = 0; cwd != NULL && i < ROW_COUNT; i++) {
        char **path = (char **)((char *)o + rows[i].offset);
        if (*path != NULL && **path != '/') {
            char *absolute = xasprintf("%s/%s", cwd, *path);
            if (**path == '~') {
                fprintf(stderr,
                        "%szkfs: warning: %s=%s: ~ is not expanded, so the path is %s; "
                        "write the home directory in full\n",
                        log_priority(LOG_WARN), rows[i].name, *path, absolute);
            }
            free(*path);
            *path = absolute;
        }
    }
    free(cwd);
}

static bool is_inside(const char *mountpoint, const char *path, enum start_kind start)
{
    return mountpoint_covers(mountpoint, path) ||
           (start == START_TAKEOVER && mountpoint_has_file(mountpoint, AT_FDCWD, path));
}

/* Checks that the mount does not hide the embedded server's data. That can happen even if embedded=
 * names no path below the mount point: the default directory may be there, or the mount point may
 * be the data directory itself. Earlier releases accepted this, and the server then works until its
 * next snapshot. A directory that already contains data therefore causes only a warning, unless
 * zkfs is already mounted at the mount point. */
static char *check_embedded_data(const struct mountd_options *o, const char *mountpoint,
                                 enum start_kind start)
{
    char *dir = embedded_choose_dir(o->embedded_dir);
    if (dir == NULL) {
        return NULL;
    }
    char *data = xasprintf("%s/data/version-2", dir);
    char *error = NULL;
    bool is_hidden = is_inside(mountpoint, dir, start) || is_inside(mountpoint, data, start);
    if (is_hidden && !mountpoint_is_zkfs(mountpoint, NULL) && access(data, F_OK) == 0) {
        fprintf(stderr,
                "zkfs: the mount hides %s, so its server will stop at its next snapshot; "
                "unmount, and move that directory outside the mount point\n",
                dir);
    } else if (is_hidden) {
        error = xasprintf("embedded=%s: its data must be outside the mount point", dir);
    }
    free(data);
    free(dir);
    return error;
}

char *path_options_check(const struct mountd_options *o, const char *mountpoint,
                         enum start_kind start)
{
    for (size_t i = 0; i < ROW_COUNT; i++) {
        const char *path = *(char *const *)((const char *)o + rows[i].offset);
        if (path != NULL && start >= rows[i].refused_from && is_inside(mountpoint, path, start)) {
            return xasprintf("%s=%s: must be outside the mount point", rows[i].name, path);
        }
    }
    return o->is_embedded ? check_embedded_data(o, mountpoint, start) : NULL;
}
