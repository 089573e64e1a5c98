/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_FOLLOWER_FLAG_H
#define CTL_INSTALL_FOLLOWER_FLAG_H

/*
 * Tells the other followers of a target on this host what this one is doing. A notice is a shared lock on one byte of the target's
 * directory. So a notice needs no file, ends with its process, and is seen by every user and container that has the directory.
 */
#include <stdbool.h>
#include <stdint.h>

/* Any other subject is the content_hash of a version that the follower has rejected. */
enum { FOLLOWER_FLAG_CLAIMED = 1, FOLLOWER_FLAG_RELOADING };

/* Returns the descriptor that keeps the notice, or -errno. */
int follower_flag_set(const char *target, uint64_t subject);
/* The same, but -CTL_ELOCKED if another follower has posted the subject too. Two simultaneous callers can both fail. */
int follower_flag_set_alone(const char *target, uint64_t subject);
/* Ends the notice, if *fd has one, and sets *fd to -1. */
void follower_flag_clear(int *fd);
/* Whether a follower has posted the subject; false if unknown. */
bool follower_flag_is_set(const char *target, uint64_t subject);

#endif
