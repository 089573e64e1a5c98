/* SPDX-License-Identifier: Apache-2.0 */
/* zkfsctl lock: runs a command under a lock, or as the leader. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/clock.h"
#include "ctl/ctl.h"
#include "ctl/files.h"
#include "ctl/say.h"
#include "ctl/signals.h"
#include "ctl/supervisor.h"

enum { LEADER_TRIES = 20, LEADER_RETRY_MS = 50 };

/* A missing lock is created as a directory, the form that kazoo and Curator share. Returns the descriptor or -errno. */
static int open_lock(const char *path, bool must_be_directory)
{
    int err = files_make_directory(path);
    if (err == -ENOTDIR && !must_be_directory) {
        int fd = open(path, O_RDONLY | O_CLOEXEC);
        return fd < 0 ? -errno : fd;
    }
    return err ? err : files_open_control(path, NULL, "lock", O_RDONLY);
}

/* The previous holder's file can outlast its lock by a moment. Returns the descriptor or -errno. */
static int announce_leader(const char *dir, const char *name)
{
    struct buf line = BUF_EMPTY;
    buf_printf(&line, "%s\n", name);
    int fd = files_create_znode(dir, "ephemeral", "leader", &line);
    for (int i = 0; fd == -EEXIST && i < LEADER_TRIES; i++) {
        signals_sleep(signals_after(LEADER_RETRY_MS));
        fd = files_create_znode(dir, "ephemeral", "leader", &line);
    }
    if (fd < 0) {
        say_cannot("create the file leader in", dir, fd);
    }
    buf_fini(&line);
    return fd;
}

static int hold_once(const struct ctl_options *o, int64_t deadline_ms,
                     struct supervisor_result *result)
{
    bool is_named = o->name || o->campaign;
    int lock = open_lock(o->path, is_named);
    int err = lock < 0 ? lock : signals_flock(lock, LOCK_EX, deadline_ms);
    if (!err) {
        const struct supervisor_job job = {
            .lock = lock, .path = o->path, .argv = o->command, .input = -1, .timeout_ms = CTL_NEVER
        };
        int leader = is_named ? announce_leader(o->path, o->name ? o->name : o->host) : -1;
        while (signals_take() != 0) { /* these came before there was a command */
        }
        err = signals_stop() ? -EINTR : supervisor_run(&job, result);
        files_close(leader);
        if (!err && result->end == SUPERVISOR_EXITED) {
            flock(lock, LOCK_UN); /* unlike close, it returns when the lock is free */
        }
    }
    files_close(lock);
    return err;
}

int ctl_lock(const struct ctl_options *o)
{
    int64_t wait_ms = o->nonblock ? 0 : o->timeout_ms;
    int64_t deadline_ms = signals_after(wait_ms);
    while (!signals_stop()) {
        struct supervisor_result result = { 0 };
        int err = hold_once(o, deadline_ms, &result);
        if (!err && result.end != SUPERVISOR_LOCK_LOST) {
            return result.status;
        }
        if (!err && !o->campaign) {
            return CTL_EXIT_LOCK_LOST;
        }
        if (!err) {
            deadline_ms = signals_after(wait_ms);
        } else if (err == -EWOULDBLOCK) {
            say("%s is locked", o->path);
            return CTL_EXIT_TIMEOUT;
        } else {
            int status = say_cannot("lock", o->path, err);
            bool is_final = files_is_permanent(err) || (err == -EROFS && !o->campaign);
            if (is_final || clock_boot_ms() >= deadline_ms) {
                return status;
            }
            signals_sleep(signals_earlier(deadline_ms, signals_after(CTL_RETRY_MS)));
        }
    }
    return CTL_EXIT_SIGNAL + signals_stop();
}
