/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_WATCH_STATE_H
#define FUSEFS_CORE_TREE_WATCH_STATE_H

/*
 * Tracks which ZooKeeper watches are set for a znode, and therefore how far its cached state can be
 * trusted. watch_state.c has the transition tables.
 *
 * The znode's own watches change as follows. If the listing is read first, the path leads through
 * CHILDREN instead of DATA.
 *
 *      NONE ----- data read -----> DATA ----- listing read -----> BOTH
 *        ^                           |                              |
 *        +--------- fired -----------+----------- fired ------------+
 *
 * A directory is called armed when each of its children is watched too, so that an inotify watch on
 * the directory misses nothing:
 *
 *      UNARMED ----- used -----> ARMING ----- all children read -----> ARMED
 *         ^                        |                                     |
 *         +------- no reply -------+-------------- unused ---------------+
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The watches that are set on the znode itself. */
enum watch_own {
    WATCH_NONE,
    WATCH_DATA,     /* a data watch, which covers the data and the Stat */
    WATCH_CHILDREN, /* a child watch, which covers the list of children, even an empty list */
    WATCH_BOTH,
    /* A stray child watch: the mount no longer caches the listing, but the watch stays on the
     * server until it fires or is removed. */
    WATCH_STRAY,
    WATCH_DATA_STRAY, /* a data watch, and a child watch whose listing is no longer cached */
    WATCH_OWN_COUNT,
};

/* The state of the watches on a directory's children. */
enum watch_below {
    WATCH_UNARMED,     /* a child is watched only if the child itself is in use */
    WATCH_ARMING,      /* the children are being read, to set a watch on each */
    WATCH_ARMING_MANY, /* the children are being read, but are too many to watch individually */
    /* The children were being read when the directory's inode was moved to another znode, so they
     * must be read again. */
    WATCH_OUTDATED,
    WATCH_ARMED,      /* every child is cached and watched */
    WATCH_ARMED_MANY, /* the children are too many, so only their names are cached and watched */
    WATCH_BELOW_COUNT,
};

/* The watch counters that all znodes of a mount share. */
struct watch_totals {
    unsigned session; /* the number of new sessions so far, each of which begins without watches */
    size_t data;      /* the number of znodes with a data watch */
    size_t children;  /* the number of znodes with a child watch, not counting stray watches */
};

struct watch_state {
    uint8_t own;                 /* an enum watch_own; read it with watch_own_of */
    uint8_t below;               /* an enum watch_below */
    unsigned session;            /* the value of totals->session when `own` was set */
    struct watch_totals *totals; /* the mount's counters, or NULL */
};

/* Says whether the server really has a child watch for a znode in the state WATCH_CHILDREN, or
 * whether only a recursive watch covers the znode; see read/child_watch.h. */
enum child_watch_state {
    CHILD_WATCH_SET,
    CHILD_WATCH_ABSENT, /* only a recursive watch covers the directory */
    /* Only a recursive watch covers the directory, but a request to renew the child watch is in
     * flight or scheduled. */
    CHILD_WATCH_PENDING,
};

struct child_watch {
    uint8_t state;   /* enum child_watch_state */
    bool has_timer;  /* a timer is running that will renew the child watch */
    uint16_t events; /* the number of child events received so far; wraps around */
};

enum watch_state_event {
    /* The following events affect the znode's own watches. */
    WATCH_DATA_KNOWN,     /* a read has returned the data or the Stat, and set a data watch */
    WATCH_CHILDREN_KNOWN, /* a read has returned the listing, and set a child watch */
    /* A read has set a child watch, but the listing was not cached. Either memory ran out, or the
     * recorded changes (struct listing_delta) were incomplete. */
    WATCH_CHILDREN_DROPPED,
    WATCH_DATA_FIRED,     /* the data watch has fired */
    WATCH_CHILDREN_FIRED, /* the child watch has fired */
    WATCH_ALL_FIRED,      /* the znode was deleted or created */
    /* The following events affect both the znode's own watches and the watches on its children. */
    WATCH_UNUSED,    /* the directory is no longer in use, and its listing is dropped */
    WATCH_FORGOTTEN, /* the inode now represents another znode, of which nothing is cached */
    WATCH_DEAD,      /* the inode no longer represents a znode */
    /* The following events affect the watches on the znode's children. */
    WATCH_WANTED,        /* a program may need events for every change in the directory */
    WATCH_TOO_MANY,      /* the directory has too many children to watch each one */
    WATCH_ARMING_DONE,   /* every child has been read */
    WATCH_ARMING_FAILED, /* a child could not be read */
};

enum watch_action {
    WATCH_NO_ACTION,     /* nothing is to be done */
    WATCH_READ_DATA,     /* read the data or the Stat again, with a watch */
    WATCH_READ_CHILDREN, /* list the children again, with a watch */
    /* Read each child, and then report the outcome with WATCH_ARMING_DONE or
     * WATCH_ARMING_FAILED. */
    WATCH_READ_EACH,
    WATCH_RELEASE_CHILDREN, /* free the cached children that are not in use */
};

/* Applies the event to the watch state. Returns the action that the caller must take if the znode
 * is still needed. */
enum watch_action watch_state_step(struct watch_state *c, enum watch_state_event event);

/* Marks the data and child watches of all znodes as gone when a new session begins, without
 * visiting each znode. watch_state.below, which describes the watches on a directory's children,
 * does not change. */
static inline void watch_totals_new_session(struct watch_totals *t)
{
    *t = (struct watch_totals){ .session = t->session + 1 };
}

static inline enum watch_own watch_own_of(struct watch_state c)
{
    return !c.totals || c.session == c.totals->session ? (enum watch_own)c.own : WATCH_NONE;
}

static inline bool watch_has_data(struct watch_state c)
{
    enum watch_own own = watch_own_of(c);
    return own == WATCH_DATA || own == WATCH_BOTH || own == WATCH_DATA_STRAY;
}

static inline bool watch_has_children(struct watch_state c)
{
    enum watch_own own = watch_own_of(c);
    return own == WATCH_CHILDREN || own == WATCH_BOTH;
}

static inline bool watch_has_stray(struct watch_state c)
{
    enum watch_own own = watch_own_of(c);
    return own == WATCH_STRAY || own == WATCH_DATA_STRAY;
}

static inline bool watch_is_armed(struct watch_state c)
{
    return c.below == WATCH_ARMED || c.below == WATCH_ARMED_MANY;
}

/* Returns true if the directory's children are being read in order to set watches on them. */
static inline bool watch_is_arming(struct watch_state c)
{
    return c.below == WATCH_ARMING || c.below == WATCH_ARMING_MANY || c.below == WATCH_OUTDATED;
}

static inline bool watch_has_too_many(struct watch_state c)
{
    return c.below == WATCH_ARMING_MANY || c.below == WATCH_ARMED_MANY;
}

/* Returns true if each child must stay cached because the directory is watching all of its
 * children. */
static inline bool watch_keeps_children(struct watch_state c)
{
    return c.below != WATCH_UNARMED && !watch_has_too_many(c);
}

#endif
