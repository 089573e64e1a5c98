/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_INSTALL_GENERATION_H
#define CTL_INSTALL_GENERATION_H

/*
 * Finds out whether a transaction has changed a directory while its files were read one by one.
 * A transaction sets the null data of each directory above its changes (docs/reference/update.md),
 * so the reader compares each directory's mzxid before and after it has read the entries.
 */
#include "ctl/install/content.h"

/* Takes the first look at a directory on a mount. Call it before you list the directory. */
struct generation generation_read(const char *dir);
/* Records that the path, which the directory has listed, could not be read because it is missing. */
void generation_note_missing(struct content_entry *dir, const char *path);
/* Takes the second look at each directory. Returns -CTL_ECHANGING if the content may have parts of
 * two versions, and the error if a look fails. */
int generation_check(const struct content *c);

#endif
