/* SPDX-License-Identifier: Apache-2.0 */
#ifndef MOUNTD_SUCCESSOR_H
#define MOUNTD_SUCCESSOR_H

/* The successor's side of a takeover: decides whether a mount is continued, and gets it from its guard (holder.h). */
#include <stdbool.h>

struct holder_fds;
struct mountd_options;

/* Returns what identifies the mounted tree from one daemon to the next. The caller frees it. */
char *successor_name_ensemble(const struct mountd_options *o);

/* Takes the mount if it can be continued, once its daemon has left. Otherwise *out has no descriptors, and the mount is made
 * anew. False, and logged: a daemon keeps serving it. */
bool successor_inherit(const struct mountd_options *o, const char *mountpoint, const char *ensemble,
                       struct holder_fds *out);

/* Closes the descriptors, and waits until the guard has closed its own. */
void successor_release(struct holder_fds *fds);

#endif
