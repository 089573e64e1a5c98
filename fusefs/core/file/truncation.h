/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_TRUNCATION_H
#define FUSEFS_CORE_FILE_TRUNCATION_H

/*
 * A truncation to length 0 is stored with the handle's next save, so that no reader sees an empty
 * file. That save can come long after the call: for an appender with its next line, and for any
 * handle after its last close has returned. In those two cases the truncation is *based* on the
 * version that it removes, which is the handle's value, and the save is conditional. If the file
 * has changed since that version, the save stores:
 *
 *      others have appended to its lines   their bytes, and then the handle's bytes
 *      it has only been touched            the handle's bytes
 *      any other change                    the handle's bytes, or nothing if it has none
 */
#include <stdbool.h>
#include <stddef.h>

struct handle;
struct inode;
struct value;

/* Returns true if a truncation of this inode can be based, because the mount may read its value. */
bool truncation_can_be_based(const struct inode *inode);

/* Bases the handle's unstored truncation on the cached value, if there is one. The caller should
 * have read that value just now, since a later change is taken to follow the truncation. */
void truncation_set_base(struct handle *h);

/* Returns true if the handle's draft (write buffer) begins with a based truncation. */
bool truncation_is_based(const struct handle *h);

/* Returns how many bytes at the start of the version `now` the handle's truncation removes. */
size_t truncation_removes(const struct handle *h, const struct value *now);

/* Returns true if the handle has only a based truncation, which `now` has made obsolete. */
bool truncation_is_obsolete(const struct handle *h, const struct value *now);

/* Ends a truncation that another save has carried out or made obsolete. */
void truncation_end(struct handle *h);

/* Tries to resolve an earlier save of a based truncation whose outcome is unknown. If `now` shows
 * that it was applied, the rest of the draft (write buffer) becomes an append. */
void truncation_resolve(struct handle *h, const struct value *now);

#endif
