/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_FOLLOWER_FLAG_H
#define CTL_INSTALL_FOLLOWER_FLAG_H

/*
 * Lets a follower show its activity to other followers that install the same file on this host. A
 * flag is a shared lock on one byte of the directory that contains the installed file. A flag
 * therefore needs no file of its own, disappears when its process exits, and is visible to every
 * user and container that can open the directory.
 */
#include <stdbool.h>
#include <stdint.h>

/* The subjects of a flag: the follower has locked the installed file's working directory, or it is
 * reloading the service. Any other subject is the content_hash of a version that the follower has
 * rejected. */
enum { FOLLOWER_FLAG_CLAIMED = 1, FOLLOWER_FLAG_RELOADING };

/* Sets the flag for this subject. Returns a descriptor that keeps the flag set while it is open, or
 * -errno. */
int follower_flag_set(const char *target, uint64_t subject);
/* Works like follower_flag_set, but returns -CTL_ELOCKED if another follower has set the same flag.
 * Two simultaneous callers can both fail. */
int follower_flag_set_alone(const char *target, uint64_t subject);
/* Clears the flag and closes *fd, unless *fd is negative. Then sets *fd to -1. */
void follower_flag_clear(int *fd);
/* Returns true if a follower has set the flag for this subject. Returns false if the check
 * fails. */
bool follower_flag_is_set(const char *target, uint64_t subject);

#endif
