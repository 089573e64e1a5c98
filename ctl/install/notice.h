/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_NOTICE_H
#define CTL_INSTALL_NOTICE_H

/*
 * Tells the other followers of a target on this host what this one is doing. A notice is a shared lock on one byte of the target's
 * directory. So a notice needs no file, ends with its process, and is seen by every user and container that has the directory.
 */
#include <stdbool.h>
#include <stdint.h>

/* Any other subject is the content_hash of a version that the follower has rejected. */
enum { NOTICE_CLAIMED = 1, NOTICE_RELOADING };

/* Returns the descriptor that keeps the notice, or -errno. */
int notice_post(const char *target, uint64_t subject);
/* The same, but -CTL_ELOCKED if another follower has posted the subject too. Two simultaneous callers can both fail. */
int notice_post_alone(const char *target, uint64_t subject);
/* Ends the notice, if *fd has one, and sets *fd to -1. */
void notice_withdraw(int *fd);
/* Whether a follower has posted the subject; false if unknown. */
bool notice_exists(const char *target, uint64_t subject);

#endif
