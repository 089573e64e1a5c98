/* SPDX-License-Identifier: Apache-2.0 */
#ifndef MOUNTD_REMOUNT_H
#define MOUNTD_REMOUNT_H

/*
 * Implements `mount -o remount,ro` and similar commands. mount(8) runs zkfs with the options from
 * fstab or from the mount table, plus the option `remount`. A remount can change only ro, rw, exec
 * and noexec. If any other change is requested, it fails and changes nothing. Options that matter
 * only at startup, such as mount_timeout=, are ignored.
 */
#include <stdbool.h>

struct fusefs_options;
struct mountd_options;

/* Detects a restriction that the options request but the mount does not have. Returns "ro" or
 * "noexec" if that flag is in the options but not in `shown`, the flags from the mount table.
 * Otherwise returns NULL. */
const char *remount_find_lifted(const struct fusefs_options *o, const char *shown);

/* Returns the options as `name=value` lines. The daemon saves this text, so that a remount can
 * compare its own options with it. The caller must free the text. */
char *remount_print_settings(const struct mountd_options *o);

/* Returns the options of the last entry for the mount point in `table`, a file in the format of
 * fstab, or NULL if there is no entry. The caller must free the result. */
char *remount_find_in_table(const char *table, const char *mountpoint);

/* Returns true if a daemon already serves the mount point with these servers and options, although
 * the mount table lists different servers. This happens after a new daemon has taken over the
 * mount, because it cannot update the mount table. `mount -a` then wrongly concludes that the fstab
 * entry is not mounted. */
bool remount_is_renamed_mount(const struct mountd_options *o);

/* Performs a remount. argv is the command line from which o was parsed. Returns 0, or returns
 * -errno and sets *error, which the caller must free. */
int remount(const struct mountd_options *o, char *const argv[], char **error);

#endif
