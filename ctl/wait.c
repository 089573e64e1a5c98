/* SPDX-License-Identifier: Apache-2.0 */
/* Implements `zkfsctl wait`, which prints whether each host of a group has applied the current
 * version. */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "ctl/base/files.h"
#include "ctl/base/mount.h"
#include "ctl/base/say.h"
#include "ctl/base/signals.h"
#include "ctl/ctl.h"
#include "ctl/rollout.h"

/* Makes the mount show everything that the ensemble has committed, such as a change that the caller
 * made through another client. Locking GROUP/retry has that effect, and so does writing it for
 * --retry. If the caller may not take the lock, it sees only what the mount's server has. */
static int catch_up(const struct ctl_options *o, const struct group *g, int64_t deadline_ms)
{
    int fd = open(g->retry, (o->retry ? O_WRONLY : O_RDONLY) | O_CLOEXEC);
    int err = fd < 0 ? -errno : 0;
    if (!err && o->retry) {
        err = rollout_retry(g);
    } else if (err != -ENOENT) {
        err = err ? err : signals_flock(fd, LOCK_SH, deadline_ms);
        if (err == -EACCES || err == -EROFS) {
            err = mount_reach_server(o->group);
        }
    }
    files_close(fd);
    return err == -ENOENT ? 0 : err;
}

static int await_hosts(const struct ctl_options *o, const struct group *g, struct monitor *m,
                       int64_t deadline_ms)
{
    struct rollout r = { .o = o, .group = g, .monitor = m, .hosts_min = o->hosts };
    if (o->hosts > 0 && access(o->path, F_OK) == 0 && access(o->group, F_OK) != 0 &&
        errno == ENOENT) {
        say("the group %s does not exist yet; waiting for its followers", o->group);
    }
    int status = CTL_EXIT_UNAVAILABLE;
    if (rollout_await(&r, deadline_ms) != ROLLOUT_UNREADABLE) {
        status = rollout_conclude(&r);
    }
    census_fini(&r.census);
    return status;
}

int ctl_wait(const struct ctl_options *o)
{
    int64_t deadline_ms = signals_after(o->timeout_ms);
    struct monitor monitor;
    struct group group;
    int err = monitor_init(&monitor);
    if (err) {
        return say_cannot("watch", o->path, err);
    }
    signals_stop_at_hangup(true);
    group_init(&group, o->group, o->host, 1);
    err = catch_up(o, &group, deadline_ms);
    int status =
        err ? say_cannot("reach", o->group, err) : await_hosts(o, &group, &monitor, deadline_ms);
    group_fini(&group);
    monitor_fini(&monitor);
    return status;
}
