/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_INTERRUPT_H
#define CLI_INTERRUPT_H

/*
 * ^C at the prompt ends what is being waited for, not the shell. The signal is blocked everywhere but in
 * interrupt_poll, so that it is never lost between a look and a wait. Main thread.
 */
#include <poll.h>
#include <stdbool.h>

/* From now on SIGINT is only noted. To be called before there are other threads: they inherit the mask. */
void interrupt_enable(void);
/* As poll(2); -1 with EINTR after a ^C, also one that came before. */
int interrupt_poll(struct pollfd *fds, nfds_t count, int timeout_ms);
/* Has there been a ^C since the last call? */
bool interrupt_take(void);
/* interrupt_take for a caller that does not poll. */
bool interrupt_check(void);
/* Has any signal ended a poll since the last call? After SIGCONT or SIGWINCH the terminal has to be drawn anew. */
bool interrupt_take_wakeup(void);

#endif
