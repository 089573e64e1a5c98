/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_MUTANT_H
#define FUSEFS_CORE_BASE_MUTANT_H

/*
 * Mutants: deliberate bugs that the simulator must detect (make sim-mutants). In every other build MUTANT(name) is the
 * constant false.
 */
#ifdef MOUNT_MUTANTS

enum mount_mutant {
    MUTANT_NONE,
    MUTANT_ATTR,    /* attributes are the kernel's for ever, watched or not */
    MUTANT_BORN,    /* a new file is closed before its znode is there */
    MUTANT_CHILD,   /* a child's close stores the file */
    MUTANT_COUNTED, /* of several look-ups that the kernel forgets, one stays counted */
    MUTANT_CREATED, /* new files raise no event */
    MUTANT_DOUBT,   /* who holds a lock believes in it although the session may have ended */
    MUTANT_EVENT,   /* a file's second change raises no event */
    MUTANT_FAILED,  /* a write whose answer was lost is taken for refused */
    MUTANT_GONE,    /* a deleted file is opened after its last user has closed it */
    MUTANT_GRANTED, /* what an ACL grants is read only once */
    MUTANT_LATE,    /* a program that saw the old state during a local save gets no late ATTRIB */
    MUTANT_LOCKED,  /* the kernel is told of a change with the lock held */
    MUTANT_LOOK,    /* what no watch tells of is never noticed */
    MUTANT_LOST,    /* a write whose answer was lost is taken for done */
    MUTANT_MOVED,   /* a new file whose directory is gone is dropped without an error */
    MUTANT_NAMES,   /* a directory's names are not read again */
    MUTANT_NEWS,    /* a listing delta is not checked for completeness */
    MUTANT_OWN,     /* a write of this mount raises a second event */
    MUTANT_PASS,    /* a change reaches readers in the middle of a pass */
    MUTANT_PID,     /* all callers with pid 0 count as one */
    MUTANT_QUIET,   /* a change in a quiet directory is skipped although the file was opened */
    MUTANT_RENEW,   /* a directory relies on a recursive watch for its names */
    MUTANT_SESSION, /* nothing is read again after a lost session */
    MUTANT_SIGNAL,  /* any signal ends a close, or another change that is under way */
    MUTANT_SIZE,    /* an open leaves the kernel with the size of an older version */
    MUTANT_TREE,    /* files' watches are removed though none of the tree stands in for them */
    MUTANT_TURN,    /* a lock is granted out of turn */
    MUTANT_TWICE,   /* a new file is told as changed, too */
    MUTANT_UNWATCH, /* watches that nobody needs stay at the server */
    MUTANT_UPDATE,  /* a list whose outcome is unknown can be sent again */
    MUTANT_VERSION, /* a value is replaced whatever it is by now */
    MUTANT_WATCH,   /* a file is not read again when its watch has fired */
    MUTANT_COUNT,
};

extern enum mount_mutant mount_mutant; /* the one at work */
#define MUTANT(name) (mount_mutant == MUTANT_##name)

#else
#define MUTANT(name) 0
#endif

#endif
