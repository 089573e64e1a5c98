/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TAKEOVER_FORMAT_H
#define FUSEFS_CORE_TAKEOVER_FORMAT_H

/*
 * This module defines the fields of the records in which the mount's state is saved for a takeover.
 * Each function either writes or reads its fields, depending on the record that it is given
 * (record.h). A record begins with a head, which has the fields that are needed to create the
 * object, and the fields that are not simply members of the object. New fields must go at the end
 * of a record. Any other change requires a new RECORD_VERSION.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <zookeeper/zookeeper.h>

#include "fusefs/core/control/control_made.h"
#include "fusefs/core/control/control_service.h"
#include "fusefs/core/tree/inode.h"

struct dir_handle;
struct handle;
struct listing;
struct lock;
struct locker;
struct record;
struct saved_mount;

enum saved_arming { SAVED_UNARMED, SAVED_TO_ARM, SAVED_ARMED, SAVED_ARMED_MANY };

struct node_head {
    uint64_t parent; /* the parent's inode number, or 0 for the root */
    const char *name;
    bool is_listed; /* the parent's listing contains this name */
    bool has_names; /* the inode has a listing of its own; see RECORD_NAMES */
    enum inode_kind kind;
    bool is_dead;
    struct Stat stat;
    bool is_refused; /* the mount may not even read the znode's Stat */
    enum saved_arming arming;
    unsigned undelivered; /* the inode's pending notifications; see notify_undelivered */
    bool has_times;
    bool has_memfile;
    const char *acl;  /* as text: the ACL of an in-memory file or a directory, or NULL */
    int create_flags; /* for a new file, the flags of the open(2) that created it */
    bool is_create_sent;
    /* The id of the RECORD_VALUE with the znode's data, or 0. The data of an open or deleted file
     * are saved, because the daemon may have the only copy. */
    uint64_t value;
    bool is_sweeping;
    /* True if `perms` is valid. A directory's permissions are saved because the next daemon needs
     * them to decide whether it may defer the creation of a new file's znode. */
    bool has_perms;
    unsigned perms;
};

struct file_head {
    uint64_t inode;
    uint64_t node;
    bool is_writable;
    bool is_released;
    uint64_t value; /* the id of the RECORD_VALUE that the handle holds, or 0 */
    int64_t mzxid;
    int32_t version;
    uint64_t sent_value; /* the id of the RECORD_VALUE for the setData in flight, or 0 */
    const char *sent_guard;
    enum made_stage stage;
    enum service_stage service;
    /* The id of the RECORD_VALUE with the last bytes written to a file in .zk/service, or 0. */
    uint64_t service_value;
};

struct dir_head {
    uint64_t dir;
    uint64_t listing; /* the id of the RECORD_LISTING that the open directory holds, or 0 */
};

struct lock_head {
    uint64_t inode;
    uint64_t fh; /* the handle that holds the lock, or 0 if the lock is not held */
    bool is_downgrading;
    const char *queue;
    const char *guid;
    const char *names[3]; /* the names of the lock's znodes, indexed by enum lock_form */
};

struct saved_bytes {
    size_t offset;
    const void *bytes;
    size_t len;
};

void format_mount(struct record *r, struct saved_mount *m);
void format_node_head(struct record *r, struct node_head *head);
/* Writes or reads the fields of an inode's record that follow its struct node_head. Before reading,
 * the caller must restore the directory listing. It must also allocate inode->times and
 * inode->memfile if the node_head says that they exist. poll_state points to the value for
 * open_files.poll_state. */
void format_node(struct record *r, struct inode *inode, int64_t *poll_state);
void format_file_head(struct record *r, struct file_head *head);
void format_file(struct record *r, struct handle *h);
void format_dir_head(struct record *r, struct dir_head *head);
void format_dir(struct record *r, struct dir_handle *d);
void format_lock_head(struct record *r, struct lock_head *head);
void format_lock(struct record *r, struct lock *l);
void format_locker(struct record *r, struct locker *locker);
void format_bytes(struct record *r, struct saved_bytes *b);

#endif
