/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_SCRATCH_H
#define FUSEFS_CORE_COMPAT_SCRATCH_H

/*
 * Scratch files: the swap files, backups and temporary copies of editors and tools, recognized by name (names.h). While
 * in use they are in-memory files (memfile.h) that only this mount shows. One that is neither renamed nor deleted is stored:
 *
 *      closed and unused for a moment    at once; if only its creator would use it, as soon as that exits
 *      kept open                         after half a minute, like a dirty page
 *      of an editor's session            when the editor exits
 *      fsync, lock or unmount            at once (create_barrier.h)
 *
 * Without an ACL of its own, a copy (f~) gets that of its original, so that it is not more widely readable.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct core;
struct inode;
struct memfile;
struct op;

/* Whether a rename to this name makes a scratch file. */
bool scratch_is_name(const struct core *core, const char *name);

/* Whether the name is a scratch name, and also that of a lock file, NAME.lock. */
bool scratch_is_lock(const struct core *core, const char *name);

/* Whether a process that renames the file to this name in dir seems to be about to save it. The name then contains the file's, is a
 * scratch name without the help of mkstemp, and is no lock. A name that may be a claim counts only in an in-place edit, or if the
 * process has the new contents in a scratch file beside it. process may be 0. */
bool scratch_is_backup(const struct core *core, const struct inode *file, const struct inode *dir,
                       const char *name, pid_t process, bool is_in_place_edit);

/* Whether this CREATE or MKNOD makes one, by its name and flags. */
bool scratch_is_created_by(const struct core *core, const struct op *op);

/* Whether the file is an editor's swap, lock or auto-save file. */
bool scratch_is_session(const struct inode *inode);

/* Whether it is the file with which vim tests a directory. */
bool scratch_is_vim_probe(const struct inode *inode);

/* Returns the time until the file is to be stored or checked again. */
int64_t scratch_due_in_ms(struct memfile *s, int64_t now_ms);

/* Queries whether the processes that scratch files wait for still run. */
void scratch_query_creators(struct core *core);
void scratch_note_exit(struct core *core, pid_t process);

#endif
