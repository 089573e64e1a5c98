/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_OPS_OPS_HELPER_H
#define FUSEFS_OPS_OPS_HELPER_H

/* The event helper's own requests: answered from what helper_view.h shows, never by a request to the ensemble. */
#include <fuse3/fuse_lowlevel.h>

struct fusefs;

void ops_helper_lookup(struct fusefs *fs, fuse_req_t req, fuse_ino_t parent, const char *name);
/* fi NULL: mkdir. */
void ops_helper_create(struct fusefs *fs, fuse_req_t req, fuse_ino_t parent, const char *name,
                       struct fuse_file_info *fi);
/* rmdir too. */
void ops_helper_delete(struct fusefs *fs, fuse_req_t req, fuse_ino_t parent, const char *name);
void ops_helper_rename(struct fusefs *fs, fuse_req_t req, fuse_ino_t new_parent,
                       const char *new_name);
void ops_helper_getattr(struct fusefs *fs, fuse_req_t req, fuse_ino_t ino);
void ops_helper_setattr(struct fusefs *fs, fuse_req_t req, fuse_ino_t ino);
void ops_helper_open(fuse_req_t req, struct fuse_file_info *fi);

#endif
