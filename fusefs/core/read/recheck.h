/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_RECHECK_H
#define FUSEFS_CORE_READ_RECHECK_H

/*
 * Looks at what is cached once more, now and then, though no watch has told of a change. A server forgets the watch of a
 * session that may not read the znode when it changes, and tells nobody of a new ACL: without a look the old value would be
 * shown for ever, also when the znode may be read again.
 *
 *      recheck_time= --> exists of the next RECHECK_MOST znodes --> refresh_plan_after_stat --> what differs is read again
 *
 * So a mount that knows no more of them notices after one such time, and no mount asks for more than that many in it.
 */
struct core;
struct inode;

enum { RECHECK_MOST = 100 };

struct recheck {
    /* Referenced; the one that was looked at last; NULL: begin with the first. */
    struct inode *last;
};

/* Begins the rounds, which go on until the session is closed. */
void recheck_start(struct core *core);

#endif
