/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_BASE_MOUNT_H
#define CTL_BASE_MOUNT_H

/* Talks to a zkfs mount through its extended attributes and control files, and interprets its
 * errors (docs/mount/control-files.md). -EMEDIUMTYPE means that a path is not on a zkfs mount. */
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"

/* Returns 0 if the path is on a zkfs mount, -EMEDIUMTYPE if it is not, or another -errno. For a
 * missing path, the nearest existing ancestor is checked. */
int mount_check(const char *path);
/* Returns true if the path, or its nearest existing ancestor, is on a read-only mount. */
bool mount_is_read_only(const char *path);
/* Returns true if these changes of a znode's cversion and aversion prove that it has had a child.
 * Each stored chmod or chown sets the ACL, and creates and deletes a child to notify mounts. */
bool mount_proves_child(int64_t child_changes, int64_t acl_changes);
/* Returns true if the path seems to be an idle parent. This is a znode that an application uses as
 * a directory, but that appears as a file because it has data and currently no children. Curator
 * leaves such znodes behind. A znode counts if it has had children, and stores no mode. */
bool mount_is_idle_parent(const char *path);
/* Turns an idle parent (a childless znode that an application uses as a directory) into a
 * directory. If the znode's data is empty, it becomes null, and all mounts show a directory. Other
 * data is kept, so only this mount shows the change. Returns -ENOTDIR for any other file, or if the
 * change is denied. */
int mount_convert_idle_parent(const char *path);
/* Returns -CTL_ELOCKED if any host holds or waits for the lock of a file with this name. The file
 * itself may since have been removed or become a directory. Locks that the mount keeps under
 * `lock_dir=` are not detected. */
int mount_check_no_file_lock(const char *path);
/* Works like mkdir -p, but only on a zkfs mount. A file for which mount_is_idle_parent is true is
 * converted into a directory. If that file is locked, the result is -CTL_ELOCKED. A new directory
 * gets the permissions of its parent (files_adopt_mode). */
int mount_make_directory(const char *path);
/* Works like mount_make_directory, but applies the umask, as a directory for the user's data
 * needs. */
int mount_make_data_directory(const char *path);
/* Works like mount_make_directory, but never converts a file at the path itself into a directory.
 * Such a file gives -ENOTDIR. */
int mount_make_directory_unless_file(const char *path);
/* Creates the parents of a missing path, and then the path as an empty file. Returns 0 without
 * creating the file if the mount calls for a directory. It does so if `dirs=` lists the path, or if
 * it may have `lock_dir=`, since other mounts could then keep the file's queue elsewhere. */
int mount_make_lock_file(const char *path);
/* If `err` is a denial of access, removes the empty directory or lock file that this process has
 * just created at or above the path. It got its ACL from the mount's `acl=` option, and would lock
 * out the other hosts too. Returns `err`. */
int mount_undo_if_denied(const char *path, int err);
/*
 * Opens a file on a mount for reading, with the additional `flags`, but only if its contents are
 * stored in ZooKeeper. The check is needed because a mount also shows local files that have no
 * znode: new files that are still being written, and editors' temporary (scratch) files.
 *
 * Returns the descriptor, -ENOENT if the file has no znode yet, -ENODATA if its znode is empty, or
 * another -errno. An inotify watcher receives an event when the file is stored later, unless it is
 * a scratch file.
 */
int mount_open_stored(const char *path, int flags);
/* Checks a file that has just been found empty. Returns -CTL_EUNFINISHED if its writer had not
 * closed it yet (common/unfinished_mark.h), and otherwise 0 or another -errno. */
int mount_check_finished(const char *path);
/* The name of the control directory: $ZKFS_CONTROL_NAME or ".zk". */
const char *mount_control_name(void);
/* Opens DIR/.zk/NAME, or DIR/.zk/KIND/NAME. Returns the descriptor or -errno. */
int mount_open_control(const char *dir, const char *kind, const char *name, int flags);
/* Creates a znode that contains `bytes`, by writing to DIR/.zk/KIND/NAME. Returns the open
 * descriptor of that control file, or -errno. An ephemeral znode lasts only while the descriptor is
 * open. It gets the permissions of the directory (files_adopt_mode). */
int mount_create_znode(const char *dir, const char *kind, const char *name,
                       const struct buf *bytes);
/* Works like mount_create_znode, but applies the umask. */
int mount_create_data_znode(const char *dir, const char *kind, const char *name,
                            const struct buf *bytes);
/* Returns true if the descriptor still keeps its znode alive, and belongs to the mount that `dir`
 * is now on. The descriptor may be -1. */
bool mount_holds_znode(int fd, const char *dir);
/* Reads the numeric attribute user.zk.NAME. */
int mount_read_number(const char *path, const char *name, int64_t *out);
/* Makes one round trip to the server, unless the mount serves the request from its disk cache. */
int mount_ask_server(const char *dir);
/* Makes a round trip to the server like mount_ask_server, but fails if the mount is known to be
 * disconnected before or after the request. */
int mount_reach_server(const char *dir);
/* Works like mount_reach_server, and also syncs with the leader, so that the mount then shows
 * everything that the ensemble had committed. */
int mount_reach_leader(const char *dir);
/* Reads .zk/session of the mount that contains `dir`. Returns -ENOENT if the mount's root is not
 * visible, as can happen in a container. */
int mount_read_session(const char *dir, struct buf *out);
/* Reads .zk/stats of the mount that contains `dir`. Returns -ENOENT if the mount's root is not
 * visible. */
int mount_read_stats(const char *dir, struct buf *out);
/* Returns -EHOSTDOWN if the mount is known to have no server that accepts writes, and 0 otherwise.
 * Sends no request to a server. */
int mount_check_session(const char *dir);
/* Returns -EHOSTDOWN if `err` is an -EROFS caused by an outage, that is, the mount is serving its
 * disk cache or has a read-only server. Returns any other error unchanged. */
int mount_name_outage(const char *path, int err);
/* Returns true if the error would recur no matter how long the caller waited for the mount or the
 * ensemble. */
bool mount_is_permanent(int err);
/* Returns true if the error means that the mount or its server was unavailable. The failed change
 * may then have been applied, or may succeed later. */
bool mount_is_outage(int err);

#endif
