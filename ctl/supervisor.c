/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/supervisor.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/clock.h"
#include "ctl/child.h"
#include "ctl/core/lease.h"
#include "ctl/ctl.h"
#include "ctl/files.h"
#include "ctl/say.h"
#include "ctl/signals.h"

/* No signal reports the end of a process that is in the group but is not our child. */
enum { GROUP_POLL_MS = 10, CONFIRM_RETRY_MS = 100 };

/* To the supervisor. */
struct confirmation {
    int64_t asked_ms;
    int64_t timeout_ms; /* 0: the lock is lost; -1: it will not be confirmed again */
};

/* From the supervisor: when the command has started, and when its group has ended. */
struct progress_message {
    pid_t group;
    struct supervisor_result result; /* status is CHILD_RUNNING in the first */
};

/* ---- the supervisor ---------------------------------------------------------------------------------------------------- */

/* Returns false once zkfsctl has ended. */
static bool receive_confirmations(int link, struct lease *lease)
{
    struct confirmation c;
    ssize_t count;
    while ((count = recv(link, &c, sizeof(c), MSG_DONTWAIT)) == sizeof(c)) {
        if (c.timeout_ms < 0) {
            lease_surrender(lease);
        } else {
            lease_confirm(lease, c.asked_ms, c.timeout_ms);
        }
    }
    return count < 0 && (errno == EAGAIN || errno == EINTR);
}

static enum supervisor_end supervise(const struct supervisor_job *job, struct child *command,
                                     int link, struct lease *lease)
{
    enum supervisor_end end = SUPERVISOR_EXITED;
    int64_t limit_ms = signals_after(job->timeout_ms);
    struct pollfd parent = { .fd = link, .events = POLLIN };
    for (child_reap(); command->status == CHILD_RUNNING || child_signal(command, 0); child_reap()) {
        if (!receive_confirmations(link, lease)) {
            parent.fd = -1;
        }
        int64_t now_ms = clock_boot_ms();
        bool is_running = command->status == CHILD_RUNNING;
        if (!is_running || parent.fd < 0 || now_ms >= limit_ms) {
            lease_surrender(lease);
        }
        int due = lease_step(lease, now_ms);
        if (due) {
            child_signal(command, due);
            child_signal(command, SIGCONT);
            if (is_running && end == SUPERVISOR_EXITED) {
                end = now_ms >= limit_ms ? SUPERVISOR_TIMED_OUT : SUPERVISOR_LOCK_LOST;
            }
            limit_ms = CTL_NEVER;
        }
        for (int number; (number = signals_take()) != 0;) {
            child_signal(command, number);
        }
        int64_t next_ms = is_running ? limit_ms : now_ms + GROUP_POLL_MS;
        signals_poll(&parent, 1, signals_earlier(next_ms, lease_deadline(lease)));
    }
    return end;
}

/* It prints nothing, since a full pipe would delay its signals. */
static _Noreturn void be_supervisor(const struct supervisor_job *job, int link, struct lease lease)
{
    struct child command;
    struct progress_message message = { .result.status = CHILD_RUNNING };
    signals_init();
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    if (child_start(&command, job->argv, (int[]){ job->input, -1, -1 }) != 0) {
        message.result.status = CTL_EXIT_CANNOT_RUN;
    } else {
        message.group = command.pid;
        send(link, &message, sizeof(message), MSG_NOSIGNAL);
        message.result.end = supervise(job, &command, link, &lease);
        message.result.status = command.status;
        child_release(&command);
    }
    send(link, &message, sizeof(message), MSG_NOSIGNAL);
    _exit(0);
}

/* ---- zkfsctl ----------------------------------------------------------------------------------------------------------- */

static int confirm(int lock, uint64_t *fence, struct confirmation *out)
{
    char text[64] = "";
    char *rest;
    *out = (struct confirmation){ .asked_ms = clock_boot_ms() };
    if (fgetxattr(lock, "user.zk.lease", text, sizeof(text) - 1) < 0) {
        return -errno;
    }
    *fence = strtoull(text, &rest, 0);
    out->timeout_ms = strtol(rest, NULL, 10);
    return 0;
}

static int begin_lease(int lock, uint64_t *fence, struct lease *lease)
{
    struct confirmation c;
    char byte;
    int err = confirm(lock, fence, &c);
    /* The attribute describes any lock that this host holds of the file. The read fails unless that is the caller's. */
    if (pread(lock, &byte, 1, 0) < 0) {
        return -errno;
    }
    if (err == -ENODATA && fgetxattr(lock, "user.zk.fence", NULL, 0) > 0 &&
        confirm(lock, fence, &c) == -ENODATA && pread(lock, &byte, 1, 0) >= 0) {
        return -EPROTONOSUPPORT;
    }
    if (err) {
        return err;
    }
    lease_confirm(lease, c.asked_ms, c.timeout_ms);
    return clock_boot_ms() < lease->terminate_ms ? 0 : -ETIMEDOUT;
}

/* Returns when to renew next. A daemon that has ended may have closed its session, so that counts as a loss. */
static int64_t renew_lease(int lock, uint64_t fence, int link, struct lease *lease)
{
    struct confirmation c;
    uint64_t confirmed = fence;
    int err = confirm(lock, &confirmed, &c);
    if (err == -ENODATA || err == -ENOTCONN || err == -ECONNABORTED || confirmed != fence) {
        c.timeout_ms = 0;
    } else if (err == -ESHUTDOWN) {
        c.timeout_ms = -1;
    } else if (err) {
        return signals_after(CONFIRM_RETRY_MS);
    }
    send(link, &c, sizeof(c), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (c.timeout_ms <= 0) {
        return CTL_NEVER;
    }
    lease_confirm(lease, c.asked_ms, c.timeout_ms);
    return lease->renew_ms;
}

/* Renews the lease and passes signals on until the supervisor has reported the end, or has ended. */
static struct progress_message serve(const struct supervisor_job *job, pid_t supervisor, int link,
                                     uint64_t fence, struct lease lease)
{
    struct progress_message message = { .result = { SUPERVISOR_KILLED, CHILD_RUNNING } };
    struct pollfd fds[] = { { .fd = link, .events = POLLIN }, { .fd = job->lock } };
    bool withholds_stop = job->outlasts_stop;
    int64_t renew_ms = lease.renew_ms;
    while (message.result.status == CHILD_RUNNING) {
        for (int number; (number = signals_take()) != 0;) {
            if (withholds_stop && number == signals_stop()) {
                withholds_stop = false;
            } else {
                kill(supervisor, number);
            }
        }
        signals_poll(fds, 2, renew_ms);
        if (fds[0].revents) {
            /* ECONNRESET comes once, ahead of the last message, if the supervisor left confirmations unread. */
            ssize_t count = recv(link, &message, sizeof(message), MSG_DONTWAIT);
            if (count == 0) {
                message.result =
                    (struct supervisor_result){ SUPERVISOR_KILLED, CTL_EXIT_SIGNAL + SIGKILL };
            }
        } else if (fds[1].revents || clock_boot_ms() >= renew_ms) {
            if (fds[1].revents) {
                fds[1].fd = -1; /* the daemon has ended, or the file was deleted */
            }
            renew_ms = renew_lease(job->lock, fence, link, &lease);
        }
    }
    return message;
}

int supervisor_run(const struct supervisor_job *job, struct supervisor_result *result)
{
    struct lease lease = { .phase = LEASE_HELD };
    uint64_t fence = 0;
    int link[2];
    int err = begin_lease(job->lock, &fence, &lease);
    if (err) {
        return err;
    }
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, link) != 0) {
        return -errno;
    }
    char token[24];
    snprintf(token, sizeof(token), "%" PRIu64, fence);
    setenv("ZKFS_FENCE", token, 1);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    struct child supervisor;
    int forked = child_fork(&supervisor, true);
    if (forked == 0) {
        close(link[0]);
        be_supervisor(job, link[1], lease);
    }
    close(link[1]);
    if (forked > 0) {
        sighandler_t before = signal(SIGTSTP, SIG_IGN); /* ^Z would end the renewals */
        struct progress_message last = serve(job, supervisor.pid, link[0], fence, lease);
        signal(SIGTSTP, before);
        *result = last.result;
        while (result->end == SUPERVISOR_KILLED && last.group && kill(-last.group, SIGKILL) == 0) {
            signals_poll(NULL, 0, signals_after(GROUP_POLL_MS));
            child_reap();
        }
        if (result->end == SUPERVISOR_LOCK_LOST) {
            say("lost the lock of %s, or could not confirm it; the command was ended", job->path);
        }
        child_wait(&supervisor, CTL_NEVER);
        child_release(&supervisor);
    }
    close(link[0]);
    return forked < 0 ? forked : 0;
}
