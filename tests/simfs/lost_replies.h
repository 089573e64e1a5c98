/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_LOST_REPLIES_H
#define TESTS_SIMFS_LOST_REPLIES_H

/*
 * A program whose connection breaks under its write, while another client writes something that
 * looks like it. The server counts the mount's writes, so the program may rely on this:
 *
 *      a line whose close has succeeded was stored by its own mount, exactly once
 *      a short outage does not fail an append, and a signal with a handler does not interrupt it
 *      a save under a lock succeeds only if its own mount has stored it
 */

/* Plays one such write on the machine on which this runs. */
void lost_replies_play(void);
/* Tells the checker that a mount has stored this value. */
void lost_replies_note_stored(const char *path, const char *data, int len);

#endif
