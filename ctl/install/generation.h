/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_GENERATION_H
#define CTL_INSTALL_GENERATION_H

/*
 * Detects whether a transaction has changed a directory while its files were being read one by one.
 * A transaction normally changes the mzxid of the directory to which it was sent, and of each
 * directory between that one and a changed entry. It does so by setting the directory's data to
 * null again; docs/mount/control-files.md lists the exceptions. The reader therefore compares each
 * directory's mzxid before and after it reads the entries.
 */
#include "ctl/install/content.h"

/* Reads the mzxid of a directory on a mount, for generation_check to compare later. Call this
 * function before you list the directory. */
struct generation generation_read(const char *dir);
/* Handles a path that was in the directory's listing but was missing when it was read. If a
 * transaction may be the cause, the directory is marked as GENERATION_TORN. */
void generation_note_missing(struct content_entry *dir, const char *path);
/* Reads the mzxid of each directory again, after all entries have been read. Returns -CTL_ECHANGING
 * if the content may mix two versions, another error if an mzxid cannot be read, and otherwise 0. A
 * subdirectory that has been removed is not an error, and neither is a directory that was read from
 * the cache of a mount without a server. */
int generation_check(const struct content *c);
/* Returns true if the last entries that were created or deleted in the directory tree were those of
 * a transaction. */
bool generation_has_whole_listing(const struct content *c);

#endif
