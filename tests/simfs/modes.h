/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_MODES_H
#define TESTS_SIMFS_MODES_H

/*
 * Modes, owners and symbolic links on mounts with the option posix. A run fails unless:
 *
 *      no znode ever has a secret and a mode that lets others read it
 *      another user never reads a secret that was created with its mode, renamed or not
 *      after chmod and a write in place, another user cannot open and read a secret that its machine has already shown
 *      a name that is only ever renamed over never is missing, and a link never returns to an earlier target
 *      a chmod that succeeds has been stored
 *      in the end, every machine shows the stored modes, owners and targets
 */
enum { MODES_OTHER_UID = 1000 };

void modes_begin(void);
/* Makes one change, as root. */
void modes_change(void);
/* Reads one file or link, as any user. */
void modes_read(void);
void modes_check_calm(void);

#endif
