/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_UPDATE_H
#define FUSEFS_CORE_CONTROL_CONTROL_UPDATE_H

/*
 * This module implements the control file D/.zk/update, which applies a list of checks and changes
 * below the directory D atomically, as one multi. Writes collect the list in the handle's draft
 * (its write buffer), and fsync applies the list:
 *
 *      parse --> read each znode's ACL and Stat --> plan --> multi --> wait for the cache --> reply
 *                  ^                                           |
 *                  +--------- another client was faster -------+
 *
 * The mount does not enter the changes into its cache itself. It learns of them through its
 * watches, as other hosts do, so watchers on this host get the same events as watchers elsewhere.
 *
 * The draft's state also records the progress of the list, so that the progress survives a
 * takeover:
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
