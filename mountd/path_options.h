/* SPDX-License-Identifier: Apache-2.0 */
#ifndef MOUNTD_PATH_OPTIONS_H
#define MOUNTD_PATH_OPTIONS_H

/* Handles the options that name local files. It makes their paths absolute, and checks which of
 * them must be outside the mount point. */
#include "mountd/options.h"

/* The ways in which the daemon can start. Each refuses certain paths below the mount point, in
 * addition to the paths that the earlier values refuse. */
enum start_kind {
    START_FOREGROUND, /* the mount would hide directories that the daemon keeps using */
    START_BACKGROUND, /* an open log file below the mount point would keep the mount busy */
    START_TAKEOVER,   /* no daemon would serve the new daemon's own accesses to the mount */
};

/* Makes the paths in the options absolute, because the daemon changes its working directory and
 * later reads some of the files again. It prints a warning for a path that begins with ~. */
void path_options_make_absolute(struct mountd_options *o);

/* Checks that no option names a path that cannot work because it is below the resolved mount point.
 * Returns NULL, or a one-line message that names the offending option, which the caller must
 * free. */
char *path_options_check(const struct mountd_options *o, const char *mountpoint,
                         enum start_kind start);

#endif
