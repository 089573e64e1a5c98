/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TAKEOVER_FORMAT_H
#define FUSEFS_CORE_TAKEOVER_FORMAT_H

/*
 * The fields of the records; each function writes or reads them (record.h). A head has what is needed to create the object, and
 * what is not simply one of its members. New fields go at the end of a record; any other change needs a new RECORD_VERSION.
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
    uint64_t parent; /* 0: the root */
    const char *name;
    bool is_listed; /* the parent's listing has the name */
    bool has_names; /* it has a listing itself, see RECORD_NAMES */
    enum inode_kind kind;
    bool is_dead;
    struct Stat stat;
    bool is_refused; /* not even its Stat may be read */
    enum saved_arming arming;
    unsigned undelivered; /* see notify_undelivered */
    bool has_times;
    bool has_memfile;
    const char *acl;  /* of the memfile, as text; NULL: none */
    int create_flags; /* of a new file: those of its open(2) */
    bool is_create_sent;
    uint64_t
        value; /* id of a RECORD_VALUE while it is open or dead, as it may be the only copy; 0: none */
    bool is_sweeping;
    bool has_perms; /* of a directory; without them a create could not be deferred */
    unsigned perms;
};

struct file_head {
    uint64_t inode;
    uint64_t node;
    bool is_writable;
    bool is_released;
    uint64_t value; /* id of a RECORD_VALUE; 0: none */
    int64_t mzxid;
    int32_t version;
    uint64_t sent_value; /* the same, of the setData in flight */
    const char *sent_guard;
    enum made_stage stage;
    enum service_stage service;
    uint64_t service_value; /* id of a RECORD_VALUE, its last bytes; 0: none */
};

struct dir_head {
    uint64_t dir;
    uint64_t listing; /* id of a RECORD_LISTING; 0: none */
};

struct lock_head {
    uint64_t inode;
    uint64_t fh; /* 0: it is not held */
    bool is_downgrading;
    const char *queue;
    const char *guid;
    const char *names[3]; /* by enum lock_form */
};

struct saved_bytes {
    size_t offset;
    const void *bytes;
    size_t len;
};

void format_mount(struct record *r, struct saved_mount *m);
void format_node_head(struct record *r, struct node_head *head);
/* inode->times and inode->memfile exist if the head says so, and the listing is restored. poll_state is that of its open files. */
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
