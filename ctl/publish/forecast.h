/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_FORECAST_H
#define CTL_PUBLISH_FORECAST_H

/* Predicts the modes and groups that a mount would show for new files and directories, without
 * creating any. */
#include "ctl/core/protection.h"
#include "ctl/publish/place.h"

struct forecast {
    bool stores_modes;
    struct readers above;     /* the users who can reach the published path */
    struct protection parent; /* the mode and group of the published path's parent directory */
};

/* Returns true if the mount's acl= is known to keep some clients from reading a new file. The query
 * can cost a thousand requests, and only root and the user who has mounted the tree may make it. */
bool forecast_has_private_acl(const struct place *place);
/* Returns the mode after the process's umask has been applied to it. */
mode_t forecast_apply_umask(mode_t mode);

int forecast_init(struct forecast *f, const struct place *place);
/* Sets `wanted` to the mode and group that a new entry of the directory `parent` would
 * show. The mode must include the file type. If wanted->user is DIR_UPDATE_NO_USER, the entry gets
 * the group that any new file would get there. */
void forecast_new_entry(const struct forecast *f, const struct protection *parent,
                        struct protection *wanted);

#endif
