/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_STATE_H
#define FUSEFS_CORE_NOTIFY_STATE_H

/* What notify/ keeps in each inode and handle. Types only, so that lower layers can embed them. */
#include <stdbool.h>
#include <stdint.h>

struct fs_notification;
struct fuse_pollhandle;

/* The parts of the kernel's copy of an inode, see invalidation.h. */
enum {
    STALE_ATTR = 1,
    STALE_PAGES = 2,    /* and the attributes */
    STALE_DATA = 4,     /* a new version: the same, but cached readers keep their pages */
    STALE_ENTRY = 8,    /* its name, also if the inode is dead */
    STALE_ABSENCE = 16, /* the negative entry that the kernel may have for its name */
    STALE_SIZE = 32,    /* its size, which may be too small; see kernel_size.h */
};

/* notify.h */
struct inode_notify {
    struct fs_notification *events; /* queued or being raised, newest first */
    uint8_t stale;                  /* STALE_ bits whose invalidation is queued */
    uint8_t invalidating;           /* those that are being sent */
    bool announce;            /* raise CREATE once the kind is known */
    bool has_changed;         /* raise MODIFY once the Stat is known, or our setData resolved */
    bool create_skipped;      /* it was deleted before its CREATE was raised */
    bool was_shown;           /* by a lookup or a listing */
    bool made_here;           /* the kernel itself has raised the CREATE that is queued */
    bool deleted_here;        /* the same for DELETE */
    bool is_entry_dropped;    /* it is dead, and its name has been invalidated */
    bool is_replaced;         /* by another file, which is reported as moved in */
    bool is_replacement;      /* it is that file */
    bool is_delete_late;      /* its directory's watch fired before its own delete event */
    unsigned pending_deletes; /* entries whose DELETE is queued, see attr.c */
    unsigned eviction_holds;  /* references in eviction.held */
    int64_t gone_zxid;        /* the txn that deleted it; 0: unknown */
    int64_t poll_state;       /* the state that poll(2) reports, see poll.h */
};

/* poll.h */
struct handle_poll {
    struct fuse_pollhandle *waiter; /* owned; may be NULL */
    uint64_t kernel_id;             /* of the last waiter, for a successor; 0: none */
    bool is_polled;
    unsigned reports; /* how often the last change has been reported */
    int64_t seen;     /* the state that was last read or opened; an mzxid */
};

#endif
