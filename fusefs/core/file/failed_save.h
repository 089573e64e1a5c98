/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_FAILED_SAVE_H
#define FUSEFS_CORE_FILE_FAILED_SAVE_H

/*
 * This module protects a file's old contents when a program ignores that its save has failed. The
 * program's next step could empty the file in two ways:
 *
 *   - The program renames its empty copy over the file, as BusyBox's sed -i does. The mount makes
 *     that rename fail with the error of the save.
 *   - The program closes a descriptor that it opened earlier with O_TRUNC, as the cp of uutils
 *     does. The mount discards that truncation.
 *
 * Neither protection applies after a failed append, because it must remain possible to rotate a
 * log, and because the retry of the append carries out the truncation.
 */
#include <stdint.h>

#include "fusefs/core/base/cause.h"

struct handle;
struct inode;

/* Records that the bytes written through the handle could not be stored. err is the errno. */
void failed_save_note(const struct handle *h, int err);
/* Fails the handle's save, because a server would not store one of its writes. */
void failed_save_note_refused(struct handle *h, struct failure failure);

/*
 * Discards the handle's pending O_TRUNC if the closing process has failed to save the file through
 * another handle. Call this function before the close stores the file.
 *
 * The check is made at the close because only the close reveals the FUSE lock owner, which
 * identifies a process outside the daemon's PID namespace.
 *
 * If the truncation is not discarded, the program is emptying the file on purpose. A rename of the
 * empty file is then allowed again.
 */
void failed_save_on_close(struct handle *h, uint64_t owner);

/* Returns the errno of a failed save if that save has left `source` empty and renaming it would
 * overwrite a non-empty `target`. Otherwise returns 0. `target` is NULL if the new name does not
 * exist. */
int failed_save_rename_errno(const struct inode *source, const struct inode *target);

#endif
