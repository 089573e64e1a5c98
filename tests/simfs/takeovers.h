/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_TAKEOVERS_H
#define TESTS_SIMFS_TAKEOVERS_H

/* Replaces a machine's daemon. It is killed after any step and before or after any reply, or it is asked to leave. */
struct machine;

/* Returns when the successor has been started, which may be after the session's timeout. */
void takeover_play(struct machine *m);

/* Called wherever a thread of a daemon may be killed. Does not return then. */
void takeover_may_kill(void);

#endif
