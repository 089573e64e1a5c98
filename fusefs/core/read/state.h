/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_STATE_H
#define FUSEFS_CORE_READ_STATE_H

/* What read/ keeps in each inode. Types only, so that lower layers can embed them. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/list.h"

/* fetch.h, refetch.h */
struct inode_fetch {
    struct list perms_waiters;   /* wait queue; not empty while the ACL is being read */
    struct list arm_waiters;     /* wait queue of fetch_arm */
    struct list summary_waiters; /* wait queue of fetch_summary */
    struct list to_arm;          /* in core->refetch.to_arm or arming, with a reference */
    struct list unwatched;       /* in a list of core->refetch until it is watched again */
    struct list due;          /* in a queue of core->background, until there is room to read it */
    uint8_t priority;         /* enum background_priority, of that list */
    bool is_stale;            /* it is there because of a new session */
    unsigned checked_session; /* see zxid_regression.h */
    unsigned unarmed_lookups;    /* lookups that did not arm it, see ops_lookup.c */
    unsigned events;             /* of its watches or its entries', since its last use */
    bool arms_on_lookup;         /* its arming is left to the first lookup in it */
};

/* refetch.h: this mount's own writes, whose watch events need no read. */
struct inode_local_writes {
    unsigned writing;           /* setData requests in flight */
    unsigned closing;           /* stores in flight for files that are already closed */
    unsigned deleting;          /* deletes in flight */
    bool read_early;            /* the file was read while one was not yet stored */
    bool is_superseded;         /* one has reached the znode that replaced it */
    int64_t leaving_session_id; /* its ephemeral znode of that session is being deleted; 0: none */
    /* Monotonic time of the last write to its data or entries; 0: another client has written since. */
    int64_t changed_ms;
};

/* tree_watch.h */
struct inode_tree_watch {
    struct list link; /* in core->tree_watches, if it has been a large directory */
    bool is_requested;
    unsigned round; /* core->tree_watch_round when it was confirmed; 0: never */
};

/* readahead_window.c */
struct inode_readahead {
    struct list link;    /* in core->readahead.pinned, with a reference */
    struct list waiters; /* wait queue of the part that is in flight */
    int64_t pinned_ms;   /* monotonic */
    uint64_t run;        /* id of the last run that has requested a part; 0: none */
    uint8_t requested;   /* the parts that it has requested */
    uint8_t in_flight;   /* the attributes or the value; 0: neither */
};

#endif
