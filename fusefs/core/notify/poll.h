/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_POLL_H
#define FUSEFS_CORE_NOTIFY_POLL_H

/*
 * poll(2), select(2) and epoll(7) on open files. POLLPRI says that what the descriptor has read, or was opened
 * on, is not what the file is now, as kernfs has it: read again from offset 0. POLLERR comes with it if the
 * znode is gone, or the session in which an ephemeral lived. A regular file is always ready for POLLIN and
 * POLLOUT.
 *
 * A descriptor that reads through the page cache may do so without our hearing of it. So there a change is
 * reported until a READ comes, at most REPORTS_MAX times: epoll asks once more than it tells its caller. Who
 * has polled moves on to the new version, and while he has the file open, new readers read directly, so that
 * none of them keeps the pages of an old version for him to find.
 */
#include <stdint.h>

struct core;
struct fuse_pollhandle;
struct handle;
struct inode;

/* Of a handle that has been polled. */
struct handle_poll {
    struct fuse_pollhandle *waiter; /* owned; may be NULL */
    uint64_t kernel_id;             /* of the last waiter, for a successor; 0: none */
};

/* Returns h->poll. The handle counts as polled from here on. */
struct handle_poll *poll_need_part(struct handle *h);
/* Frees h->poll, if there is one. */
void poll_free_part(struct handle *h);

/* Notes that h, a file of the control directory, has seen the state of this moment. */
void poll_mark_seen(struct handle *h);

/* Returns the events of poll(2) that are pending for h, and marks them reported. */
unsigned poll_report(struct handle *h);

/* Makes the inode's present state the one that is told, and wakes whoever polls it. Call it after the kernel has dropped its
 * copies, so that who is woken reads what is new. */
void poll_wake(struct core *core, struct inode *inode);

/* Does so for the descriptors of control_made.h, after their session was lost. */
void poll_wake_made(struct core *core);

#endif
