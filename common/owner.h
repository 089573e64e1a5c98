/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_OWNER_H
#define COMMON_OWNER_H

/*
 * Changes the owner of files that root creates in another user's directory, so that the programs of
 * that user can open them later. Only root can give files away, so these functions do nothing when
 * any other user calls them.
 */

/* Gives path the owner and group of the file `like`. Returns 0 or -errno. */
int owner_copy(const char *path, const char *like);
/* Gives path the owner and group of its parent directory. Returns 0 or -errno. */
int owner_inherit(const char *path);

#endif
