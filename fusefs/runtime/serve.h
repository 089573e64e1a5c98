/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_SERVE_H
#define FUSEFS_RUNTIME_SERVE_H

/*
 * The worker threads that take requests from /dev/fuse. libfuse's own loop can only be ended by a
 * signal to the right thread at the right moment; this one has a descriptor for that. A few threads
 * are enough: no operation waits.
 */
struct fusefs;

/* Serves until the file system is unmounted, or stop_fd is readable. Before it ends it calls wind_down
 * once, in the caller's thread, with requests still being answered unless the kernel has already ended
 * the connection: whatever waits for the mount itself (the event helper, a notification that needs a page
 * which a reader holds) can come to its end there. 0 or -errno. */
int serve_requests(struct fusefs *fs, int stop_fd, void (*wind_down)(void *arg), void *arg);

/* Lets another worker read the next request, if the calling thread still prevents that. Called after each step. */
void serve_allow_next(struct fusefs *fs);

#endif
