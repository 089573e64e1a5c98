/* SPDX-License-Identifier: Apache-2.0 */
#ifndef MOUNTD_REMOUNT_H
#define MOUNTD_REMOUNT_H

/*
 * `mount -o remount,ro` and its like: mount(8) calls us with the words of fstab or of the mount table, and `remount` among
 * them. Of a mount that is there, ro, rw, exec and noexec can be changed. Any other change fails, and changes nothing.
 */
#include <stdbool.h>

struct fusefs_options;
struct mountd_options;

/* Returns "ro" or "noexec" if the options have it and the flags in the mount table do not; else NULL. */
const char *remount_find_lifted(const struct fusefs_options *o, const char *shown);

/* Returns the options as `name=value` lines, which a daemon saves for a remount to compare. The caller frees them. */
char *remount_print_settings(const struct mountd_options *o);

/* Returns the options of the last entry for the mount point in a file like fstab, for the caller to free; NULL if there is none. */
char *remount_find_in_table(const char *table, const char *mountpoint);

/* Whether a daemon with these servers and options serves the mount point, while the mount table shows other servers. A takeover
 * cannot change that table, so `mount -a` then takes the line of fstab for one that is not mounted. */
bool remount_is_renamed_mount(const struct mountd_options *o);

/* argv is the command line that o was parsed from. 0, or -errno with *error set, which the caller frees. */
int remount(const struct mountd_options *o, char *const argv[], char **error);

#endif
