/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_LEDGER_H
#define TESTS_SIMFS_LEDGER_H

/*
 * What a daemon has in its books, held against its kernel and its server:
 *
 *      it has counted each look-up that the kernel has, and no other
 *      the server has a watch only where the daemon has an inode
 *      once the kernel has forgotten all, nothing is held or watched below the root's own entries
 */

struct machine;

/* Checks all three, for which it has the kernel forget all. For a machine on which nothing happens any more. */
void ledger_check(struct machine *m);

#endif
