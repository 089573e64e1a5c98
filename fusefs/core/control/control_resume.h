/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_RESUME_H
#define FUSEFS_CORE_CONTROL_CONTROL_RESUME_H

/* Continues the open files of the control directory after a takeover. */
#include <stdbool.h>

struct core;
struct handle;
struct handle_ops;
struct inode;

/* How far the znode of a made file (control_made.h) has come. These numbers are saved. */
enum made_stage {
    MADE_NONE,   /* it is no such file, or its create has failed */
    MADE_UNSENT, /* the create is deferred */
    MADE_SENT,
    MADE_SHOWN, /* the znode exists, and a release has not let it go */
    MADE_HELD,  /* it exists, and is held until the release */
};

extern const struct handle_ops control_made_ops;

enum made_stage control_resume_stage(const struct handle *h);

/* Gives a restored handle its operations, and its hold on a znode. */
void control_resume_build(struct handle *h, enum made_stage stage, bool is_released);
/* Continues its create or its release. */
void control_resume(struct handle *h, enum made_stage stage, bool is_released);

/* Deletes the ephemeral znode, if any, that an interrupted create of this name in the directory has left. */
void control_resume_forsake(struct core *core, struct inode *maker, const char *name);

#endif
