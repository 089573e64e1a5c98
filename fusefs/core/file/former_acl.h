/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_FORMER_ACL_H
#define FUSEFS_CORE_FILE_FORMER_ACL_H

/*
 * A name keeps its ACL. When this mount deletes or renames a znode whose ACL withholds something that the option acl grants, it
 * remembers that ACL. The next znode that it creates under the name gets it, or the create fails. So a program that replaces a
 * file in two calls widens nothing, whatever its name and however long it takes.
 *
 * An ACL that the mount may not change, or that also grants more than the option, binds only the process that removed the file:
 * rm must remain a way to get rid of it. Unknown callers count as that process (ops/create_acl.c).
 *
 * Beyond FORMER_ACL_BYTES_MAX the oldest names are forgotten, which is logged once.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <zookeeper/zookeeper.h>

#include "common/htable.h"
#include "common/list.h"
#include "fusefs/core/base/dirty.h"

struct core;
struct metadata;
struct record;
struct record_log;
struct zkc_result;

enum { FORMER_ACL_BYTES_MAX = 16 << 20 };

struct former_acl {
    struct hlink by_path;
    uint64_t id; /* in the takeover state */
    struct dirty_mark dirty;
    struct list link;         /* in former_acls.all */
    struct ACL_vector grants; /* owned; as shown, so perhaps masked; empty: unreadable */
    pid_t remover;            /* the thread whose process is bound; 0: all are */
    char path[];
};

struct former_acls {
    struct htable by_path;
    struct list all; /* oldest first */
    size_t bytes;
    uint64_t last_id;
    bool has_overflowed;
};

void former_acls_init(struct former_acls *all);
void former_acls_fini(struct core *core);

/* Records that this thread is about to remove the znode at path. shown is its ACL; NULL: that may not be read. */
void former_acl_note(struct core *core, const char *path, const struct ACL_vector *shown,
                     pid_t thread);

/* Does the same with the reply to a getACL, if that has found a znode. */
void former_acl_note_reply(struct core *core, const char *path, const struct zkc_result *result,
                           pid_t thread);
/* Sends that getACL. Its reply precedes those of later requests, unless the connection is lost. */
void former_acl_read(struct core *core, const char *path, pid_t thread);

/* Forgets the ACL, since the name has a znode again or its creator is not bound. */
void former_acl_forget(struct core *core, const char *path);

/* Remembers the names below a renamed directory under its new path too. */
void former_acl_copy_below(struct core *core, const char *from, const char *to);

/* Returns what is remembered of the path, or NULL. */
const struct former_acl *former_acl_find(const struct core *core, const char *path);

/* Whether a znode can be created with it. */
bool former_acl_can_be_kept(const struct former_acl *former);

/* Logs that the file at path is not replaced, because its ACL cannot be kept. Returns ZNOAUTH. */
int former_acl_refuse(struct core *core, const char *path);

/* Gives *acl, with which a znode is about to be created at path, the former grants; empty stands for the option acl. Other
 * grants stay if the former ones would expose their bytes. Returns ZOK, ZNOAUTH or ZKC_NO_MEMORY. */
int former_acl_apply(struct core *core, const char *path, struct ACL_vector *acl);

/* Replaces *out by the former grants and the metadata, if that is valid; by an empty ACL if there are none. Returns the same. */
int former_acl_of_new(struct core *core, const char *path, const struct metadata *metadata,
                      struct ACL_vector *out);

/* Appends its RECORD_FORMER_ACL. */
void former_acl_save(const struct former_acl *former, struct record_log *log);
/* Takes in such a record. False if it is damaged. */
bool former_acl_restore(struct core *core, struct record *r);

#endif
