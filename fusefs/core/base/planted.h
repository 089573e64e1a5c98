/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_PLANTED_H
#define FUSEFS_CORE_BASE_PLANTED_H

/*
 * Planted bugs of the mount. They are in a build of the simulator's own (make sim-mutants), which must find each of them:
 * PLANTED(LOST) is the constant false everywhere else.
 */
#ifdef MOUNT_MUTANTS

enum planted_bug {
    PLANTED_NONE,
    PLANTED_ATTR,    /* attributes are the kernel's for ever, watched or not */
    PLANTED_BORN,    /* a new file is closed before its znode is there */
    PLANTED_CHILD,   /* a child's close stores the file */
    PLANTED_COUNTED, /* of several look-ups that the kernel forgets, one stays counted */
    PLANTED_CREATED, /* new files raise no event */
    PLANTED_DOUBT,   /* who holds a lock believes in it although the session may have ended */
    PLANTED_EVENT,   /* a file's second change raises no event */
    PLANTED_FAILED,  /* a write whose answer was lost is taken for refused */
    PLANTED_GONE,    /* a deleted file is opened after its last user has closed it */
    PLANTED_GRANTED, /* what an ACL grants is read only once */
    PLANTED_LOCKED,  /* the kernel is told of a change with the lock held */
    PLANTED_LOOK,    /* what no watch tells of is never noticed */
    PLANTED_LOST,    /* a write whose answer was lost is taken for done */
    PLANTED_MOVED,   /* a new file whose directory is gone is dropped without an error */
    PLANTED_NAMES,   /* a directory's names are not read again */
    PLANTED_NEWS,    /* nobody looks whether all news of names have come */
    PLANTED_OWN,     /* a write of this mount raises a second event */
    PLANTED_PASS,    /* a change reaches readers in the middle of a pass */
    PLANTED_PID,     /* all callers with pid 0 count as one */
    PLANTED_RENEW,   /* a directory relies on a recursive watch for its names */
    PLANTED_SESSION, /* nothing is read again after a lost session */
    PLANTED_SIGNAL,  /* any signal ends a close, or another change that is under way */
    PLANTED_TREE,    /* files' watches are removed though none of the tree stands in for them */
    PLANTED_TURN,    /* who wants a lock does not wait for his turn */
    PLANTED_TWICE,   /* a new file is told as changed, too */
    PLANTED_UNWATCH, /* watches that nobody needs stay at the server */
    PLANTED_VERSION, /* a value is replaced whatever it is by now */
    PLANTED_WATCH,   /* a file is not read again when its watch has fired */
    PLANTED_COUNT,
};

extern enum planted_bug planted_bug; /* the one at work */
#define PLANTED(name) (planted_bug == PLANTED_##name)

#else
#define PLANTED(name) 0
#endif

#endif
