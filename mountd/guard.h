/* SPDX-License-Identifier: Apache-2.0 */
#ifndef MOUNTD_GUARD_H
#define MOUNTD_GUARD_H

/*
 * The guard is a small process that outlives the daemon. It keeps /dev/fuse and the mount's state open, so that calls wait
 * while there is no daemon, and offers both to a successor (holder.h). If none comes in time it closes them, and calls fail
 * with ENOTCONN.
 *
 * With auto_unmount it then unmounts, and after a crash it does not wait. libfuse's own auto_unmount is not used: it tests
 * whether the mount is dead when its pipe ends, which can be just before /dev/fuse is closed, and then leaves the mount for good.
 */
#include <stdbool.h>
#include <sys/types.h>

#include "mountd/holder.h"

struct guard;

struct guard_orders {
    const char *mountpoint; /* absolute */
    int timeout_ms;         /* for a successor */
    bool auto_unmount;
    /* Borrowed; the device and the state until guard_stop. Without a listener no successor is awaited. The connection is to the predecessor's guard, which is released. */
    struct holder_fds fds;
    bool is_main_process; /* the daemon is that of a systemd service */
};

/* Forks the process; from the main thread, before there are others. 0 or -errno. */
int guard_start(struct guard **out);

/* The program of a replacement, which is started under this name so that it holds no copy of a large daemon's memory. */
#define GUARD_PROGRAM "zkfs-guard"
_Noreturn void guard_main(void);

/* 0 after guard_stop. */
pid_t guard_pid(const struct guard *g);

/* Has the guard kill the daemon unless this is called again, or guard_arm, within that time. -1: never. */
void guard_set_deadline(struct guard *g, int timeout_ms);

/* From now on the guard acts if the daemon ends. 0 or -errno. */
int guard_arm(struct guard *g, const struct guard_orders *orders);

/* Polls readable when a successor asks the daemon to leave, or the guard has ended. */
int guard_fd(const struct guard *g);
/* Reads that: true if it is a successor. */
bool guard_take_request(struct guard *g);
/* Starts another guard with the same orders, after the end of the last one, and logs both. From a thread that lives as long as
 * the mount. False if there is none, also after guard_stop. */
bool guard_replace(struct guard *g);
/* Announces that the daemon is about to exit for a successor. False if the guard will not keep the mount. */
bool guard_note_leaving(struct guard *g);

/* Ends the process, and leaves the mount alone. guard_fd stays open. NULL is fine for both. */
void guard_stop(struct guard *g);
void guard_free(struct guard *g);

#endif
