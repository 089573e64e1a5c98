/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/successor.h"

#include <stdlib.h>

#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/fusefs.h"
#include "mountd/embedded.h"
#include "mountd/holder.h"
#include "mountd/options.h"

#define MODULE "takeover"

enum { RELEASE_MS = 5000 };

char *successor_name_ensemble(const struct mountd_options *o)
{
    if (!o->is_embedded) {
        return xstrdup(o->fs.hosts);
    }
    char *dir = o->embedded_dir != NULL ? xstrdup(o->embedded_dir) : embedded_default_dir();
    char *name = xasprintf("embedded:%s", dir != NULL ? dir : "");
    free(dir);
    return name;
}

void successor_release(struct holder_fds *fds)
{
    int connection = fds->fd[HOLDER_CONNECTION];
    if (connection >= 0 && holder_say(connection, HOLDER_RELEASE)) {
        while (holder_hear(connection, RELEASE_MS) != HOLDER_NONE) {
        }
    }
    holder_close(fds);
}

bool successor_inherit(const struct mountd_options *o, const char *mountpoint, const char *ensemble,
                       struct holder_fds *out)
{
    enum holder_message found = holder_connect(mountpoint, out);
    if (found == HOLDER_NONE) {
        return true;
    }
    char *obstacle = found == HOLDER_SERVED && !o->takeover
                         ? xstrdup("another daemon was faster")
                         : fusefs_check_state(out->fd[HOLDER_STATE], &o->fs, ensemble);
    int connection = out->fd[HOLDER_CONNECTION];
    bool is_refused = obstacle != NULL && found == HOLDER_SERVED;
    if (is_refused) {
        log_error(MODULE, "cannot take over %s: %s; its daemon keeps serving", mountpoint,
                  obstacle);
        holder_close(out);
    } else if (obstacle != NULL) {
        log_warn(MODULE, "cannot take over %s: %s; mounting anew, so its open files fail",
                 mountpoint, obstacle);
        successor_release(out);
    } else if (!holder_say(connection, HOLDER_TAKE) ||
               holder_hear(connection, -1) != HOLDER_VACANT) {
        holder_close(out); /* the mount has ended meanwhile */
    }
    free(obstacle);
    return !is_refused;
}
