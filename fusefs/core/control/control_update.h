/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_UPDATE_H
#define FUSEFS_CORE_CONTROL_CONTROL_UPDATE_H

/*
 * This module implements the control file D/.zk/update. A program writes a list of checks and
 * changes below the directory D to that file, and the module applies the list atomically, as one
 * ZooKeeper multi request. Writes collect the list in the handle's draft (its write buffer).
 *
 * An fsync parses the list, reads the ACL and Stat of each znode involved, and plans and sends the
 * multi. If another client has changed a znode in the meantime, the module reads the znodes again
 * and retries. The fsync returns once the mount's cache shows the result.
 *
 * The mount does not enter the changes into its cache itself. It learns of them through its
 * watches, as other hosts do, so watchers on this host get the same events as watchers elsewhere.
 *
 * The draft's state also records how far the list has been applied, so that a daemon that takes
 * over the mount knows it too:
 *
 *      dirty, no error    the list has not been sent
 *      error EIO          the multi is in flight, or its outcome is unknown
 *      another error      the list was refused
 *      clean, no error    the list was applied, or nothing has been written
 */
#include "fusefs/core/file/handle.h"

#define CONTROL_UPDATE_NAME "update"

extern const struct handle_ops control_update_ops;

#endif
