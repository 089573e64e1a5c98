/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_SCRATCH_H
#define FUSEFS_CORE_COMPAT_SCRATCH_H

/*
 * Handles scratch files: the swap files, backups and temporary copies that editors and tools
 * create. The mount recognizes them by name (names.h). While they are in use, they are in-memory
 * files (memfile.h) that only this mount shows. A scratch file that is neither renamed nor deleted
 * is eventually stored in ZooKeeper:
 *
 *      state of the file               when it is stored
 *      closed and unused for a moment  at once; a file that only its creator uses is stored
 *                                      as soon as the creator exits
 *      kept open                       after half a minute, like a dirty page
 *      part of an editor's session     when the editor exits
 *      fsync, lock or unmount          at once (create_barrier.h)
 *
 * A copy such as f~ that has no ACL of its own gets the ACL of the original file, so that the copy
 * is not readable by more clients than the original.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct core;
struct inode;
struct memfile;
struct op;

/* Returns true if the name matches the mount option `scratch=`, which selects the scratch
 * (temporary) files. The option's patterns for names from mkstemp(3) are not counted. */
bool scratch_is_name(const struct core *core, const char *name);

/* Returns true if the name matches the mount option `scratch=` and is the name of a lock file of
 * git config, which is config.lock or .gitconfig.lock. */
bool scratch_is_lock(const struct core *core, const char *name);

/*
 * Returns true if renaming the file to `name` in dir looks like the backup that a program makes
 * before it saves the file. The new name must be in the same directory, and must contain the old
 * name. It must also match the mount option `scratch=` (not counting the mkstemp patterns), and
 * must not be the name of a lock file of git config (scratch_is_lock).
 *
 * A rename to a name such as *.tmp could also come from a worker that claims a job. Such a rename
 * counts as a backup only in two cases: during an in-place edit, or if the process has put the new
 * contents into a temporary file in the same directory. `process` is 0 if it is unknown.
 */
bool scratch_is_backup(const struct core *core, const struct inode *file, const struct inode *dir,
                       const char *name, pid_t process, bool is_in_place_edit);

/* Returns true if this CREATE or MKNOD creates a scratch (temporary) file, judging by its name and
 * flags. */
bool scratch_is_created_by(const struct core *core, const struct op *op);

/* Returns true if this CREATE or MKNOD creates NAME.tmp exclusively. The caller may rely on
 * excluding other hosts, so the file is an ordinary file in spite of its name. A file like those of
 * mkstemp(3) is no claim: it may replace a file with any ACL, so its bytes must stay in memory. */
bool scratch_is_claim(const struct core *core, const struct op *op);
/* Returns true if the file is an editor's swap, lock or auto-save file. */
bool scratch_is_session(const struct inode *inode);

/* Returns true if the inode is the file that vim creates to test a directory. */
bool scratch_is_vim_probe(const struct inode *inode);

/* Returns the number of milliseconds until this temporary in-memory file must be stored in
 * ZooKeeper, or be checked again. */
int64_t scratch_due_in_ms(struct memfile *s, int64_t now_ms);

/* Queries /proc to find out whether the processes that created temporary files are still running. A
 * process is checked only if its exit affects when one of its files is stored in ZooKeeper. */
void scratch_query_creators(struct core *core);
void scratch_note_exit(struct core *core, pid_t process);

#endif
