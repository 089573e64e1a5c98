/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_TAKEOVER_STATE_H
#define TESTS_SIMFS_TAKEOVER_STATE_H

struct fusefs;

/* Fails the run unless the records that the steps have appended give the same objects as a save of the whole state, which this
 * appends. A difference is a change without dirty_note. Between two steps. */
void takeover_state_check(struct fusefs *fs);

#endif
