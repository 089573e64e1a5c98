/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_FORMER_ACL_H
#define FUSEFS_CORE_FILE_FORMER_ACL_H

/*
 * This module lets a file name keep its ACL when the file is replaced. When this mount deletes or
 * renames a znode whose ACL denies something that a new znode there would grant (new_acl.h), the
 * mount remembers that ACL. The next znode that the mount creates under the same name gets the
 * remembered ACL, or else the create fails. A new file with an ACL of its own may keep that ACL
 * instead (former_acl_apply). As a result, a program that replaces a file with two calls does not
 * widen access to it by accident, whichever program it is and however long it takes.
 *
 * If the mount may not change the ACL, or if the ACL also grants more than the usual one does, the
 * remembered ACL applies only to the process that removed the file. This is because rm must remain
 * a way to get rid of such an ACL. A caller that cannot be identified counts as that process
 * (ops/create_acl.c).
 *
 * When the remembered ACLs take more than FORMER_ACL_BYTES_MAX, the mount forgets the oldest names,
 * and logs this once.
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
    uint64_t id; /* identifies this record in the state that is saved for the next daemon */
    struct dirty_mark dirty;
    struct list link; /* in former_acls.all */
    /* Owned; the ACL as the server returned it, possibly with masked digests. It is empty if the
     * ACL could not be read. */
    struct ACL_vector grants;
    /* The thread that removed the file, if the ACL applies only to that thread's process. 0 if the
     * ACL applies to all processes. */
    pid_t remover;
    char path[];
};

struct former_acls {
    struct htable by_path;
    struct list all; /* list of struct former_acl, oldest first */
    size_t bytes;
    uint64_t last_id;
    bool has_overflowed;
};

void former_acls_init(struct former_acls *all);
void former_acls_fini(struct core *core);

/* Records that this thread is about to remove the znode at path, and remembers the znode's ACL if
 * it is restrictive. `shown` is the ACL as the server returned it, or NULL if the mount may not
 * read the ACL. */
void former_acl_note(struct core *core, const char *path, const struct ACL_vector *shown,
                     pid_t thread);

/* Calls former_acl_note with the ACL from a getACL reply, provided that the znode exists. */
void former_acl_note_reply(struct core *core, const char *path, const struct zkc_result *result,
                           pid_t thread);
/* Sends a getACL for the path, and passes the reply to former_acl_note_reply. That reply arrives
 * before the replies to later requests, unless the connection is lost. */
void former_acl_read(struct core *core, const char *path, pid_t thread);

/* Forgets the ACL that is remembered for the path. Call this function when the name has a znode
 * again, or when the ACL does not apply to the process that creates the name. */
void former_acl_forget(struct core *core, const char *path);

/* After a directory has been renamed, copies the ACLs that are remembered for names below `from` to
 * the corresponding names below `to`. */
void former_acl_copy_below(struct core *core, const char *from, const char *to);

/* Returns the ACL that is remembered for the path, or NULL. */
const struct former_acl *former_acl_find(const struct core *core, const char *path);

/* Takes the reply to a getACL of the path, and lets *out borrow the ACL that the name has or had.
 * Returns ZOK, ZNOAUTH if that ACL is unreadable, ZNONODE if there is none, or the reply's
 * error. */
int former_acl_of_reply(const struct core *core, const char *path, const struct zkc_result *result,
                        const struct ACL_vector **out);

/* Returns true if a znode can be created with the remembered ACL, which requires that the ACL was
 * readable and has no masked digests. */
bool former_acl_can_be_kept(const struct former_acl *former);

/* Logs that the file at path cannot be replaced, because the new znode could not be given the same
 * ACL. Returns ZNOAUTH. */
int former_acl_refuse(struct core *core, const char *path);

/* Gives a znode that is about to be created at path the remembered ACL of the removed file with
 * that path, by replacing the grants in *acl. An empty *acl stands for the usual ACL of
 * a new znode. An *acl that differs from that ACL is left unchanged if the remembered ACL would
 * allow more, or could not be read. Returns ZOK, ZNOAUTH or ZKC_NO_MEMORY. */
int former_acl_apply(struct core *core, const char *path, struct ACL_vector *acl);

/* Builds in *out the ACL for a new znode at path, from the remembered ACL of the removed file with
 * that path. If `metadata` is valid, adds the entry that stores the mode and owner. *out is empty
 * if no ACL is remembered. Returns ZOK, ZNOAUTH or ZKC_NO_MEMORY. */
int former_acl_of_new(struct core *core, const char *path, const struct metadata *metadata,
                      struct ACL_vector *out);

/* Appends the remembered ACL, as a RECORD_FORMER_ACL, to the log of state that is saved for the
 * next daemon. */
void former_acl_save(const struct former_acl *former, struct record_log *log);
/* Restores a remembered ACL from a RECORD_FORMER_ACL. Returns false if the record is damaged. */
bool former_acl_restore(struct core *core, struct record *r);

#endif
