/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_NAMES_H
#define FUSEFS_CORE_COMPAT_NAMES_H

/*
 * Every decision of the mount that depends on the name of a file or a program, with the programs that need the decision. A name is
 * only a guess, so it may buy speed or convenience, but no guarantee about bytes. Prefer a general rule to a new name. The user's own
 * patterns (dirs=, replace=) and the mount's own formats (.zk, lock entries) are not listed.
 *
 * The module is stateless, so the options and the I/O layer may use it too. A list has shell patterns, separated by colons.
 */
#include <stdbool.h>

/* Whether a pattern of the list matches; the list "off" matches nothing. A pattern that ends in ?????? stands for a name from
 * mkstemp(3), and matches only with is_mkstemp, since any word of six letters would fit. */
bool names_match(const char *list, const char *name, bool is_mkstemp);

/* ---- scratch files (scratch.h) ----------------------------------------------------------------------------------------- */

/*
 * The default of scratch=. A save through one of these files is one setData.
 *
 *      .*.sw?  .*.swpx  4913           vim
 *      .#*  #*#                        emacs
 *      *~                              the backups of vim, emacs and cp -b
 *      *.tmp                           scripts
 *      .goutputstream-*                GLib
 *      config.lock  .gitconfig.lock    git config
 *      sed??????                       sed -i
 *      XX??????                        perl -i
 *      .*.??????                       rsync
 */
#define SCRATCH_PATTERNS                                                                           \
    ".*.sw?:.*.swpx:4913:*~:.#*:#*#:*.tmp:.goutputstream-*:config.lock:.gitconfig.lock:"           \
    "sed??????:XX??????:.*.??????"

/* vim, emacs: a swap, lock or auto-save file, which stays in memory while the editor runs. */
bool names_is_session_file(const char *name);

/* vim: the probe of a directory, which is shown read-only so that vim writes in place. */
bool names_is_vim_probe(const char *name);

/* Editors, GLib, git: only the creator uses the file, so the mount stores the file at the creator's exit. A script's next command
 * may still rename any other scratch file. */
bool names_is_private_to_creator(const char *name);

/* git config: the scratch file is also a lock, and is created in the ensemble if possible (ops/ops_memfile.c). */
bool names_is_git_lock(const char *name);

/* Editors, sed -i.SUFFIX: a backup's name contains the name of the original. */
bool names_may_be_backup(const char *name, const char *original);

/* Workers in a spool directory: a rename to *.tmp may claim a job, and only one host may win. */
bool names_may_be_claim(const char *name);

/* mkstemps(3) and its likes: at least six random characters come before the suffix. */
bool names_may_be_random(const char *name);

/* Java's File.createTempFile: a random number comes before the suffix, whatever the mode. */
bool names_may_be_random_number(const char *name);

/* sed, perl: the new contents of an in-place edit. Beside this file, a rename to *.tmp is a backup and not a claim. */
bool names_is_edited_copy(const char *name);

/* sed, perl, ruby: the argument -i.tmp, which also makes a rename to *.tmp a backup. */
bool names_is_in_place_argument(const char *argument);

/* Editors, rsync: returns a candidate for the original whose ACL a scratch file gets, or NULL after the last index. The caller frees
 * the name. f~, f.~1~, f.tmp, #f#, .f.swp, .f.un~ and .f.AbCdEf belong to f; at index 1, the last three belong to .f. */
char *names_origin(const char *name, int index);

/* ---- other files ------------------------------------------------------------------------------------------------------- */

/* SQLite's unix-dotfile, git: returns the path NAME for the lock NAME.lock, or else NULL. The caller frees the path.
 * See ops/lock_directory.h. */
char *names_locked_path(const char *path);

/* git: each version of reftable/tables.list gets a new inode, as with replace=. git keeps the file open, and would otherwise lose
 * other hosts' references. */
bool names_needs_new_inode(const char *path);

/* ---- programs, as /proc/PID/comm names them ---------------------------------------------------------------------------- */

/* The default of replacers=. A file that one of these programs unlinks and creates again keeps its znode (replacers.h). */
#define REPLACERS "install:cp:mv:tar"

/* The mount stores its pending files before this program unmounts (ops/create_barrier.c). */
#define UNMOUNT_PROGRAM "umount"

#endif
