/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_MUTANT_H
#define FUSEFS_CORE_BASE_MUTANT_H

/*
 * Mutants: deliberate bugs that the simulator must detect (make sim-mutants). In every other build
 * MUTANT(name) is the constant false.
 */
#ifdef MOUNT_MUTANTS

enum mount_mutant {
    MUTANT_NONE,
    MUTANT_ASK,       /* an open or a write succeeds although a server has refused the save */
    MUTANT_ATTR,      /* the kernel caches attributes forever, even without a watch */
    MUTANT_BARRIER,   /* after a mkdir, a call acts on a znode whose delete event has arrived */
    MUTANT_BORN,      /* close of a new file returns before its znode exists */
    MUTANT_CHILD,     /* a close by a child process stores the file */
    MUTANT_CLAIM,     /* a mkdir returns while the kernel still has the sizes of older versions */
    MUTANT_COUNTED,   /* when the kernel forgets several lookups, one stays counted */
    MUTANT_CREATED,   /* new files raise no inotify event */
    MUTANT_DOUBT,     /* a lock stays valid although the session may have expired */
    MUTANT_EVENT,     /* a file's second change raises no inotify event */
    MUTANT_FAILED,    /* a write whose reply was lost is reported as refused */
    MUTANT_FINISH,    /* an exclusively created file that stays empty remains unfinished */
    MUTANT_GONE,      /* a deleted file can be opened after its last user has closed it */
    MUTANT_GRANTED,   /* a znode's permissions are not reread when its ACL changes */
    MUTANT_HALF,      /* a script's inner redirection stores its output so far */
    MUTANT_HOLDER,    /* after a lost lock, the next holder's equal save counts as this mount's */
    MUTANT_INTERRUPT, /* a signal with a handler interrupts an append */
    /* A program that saw a file's old state while this mount was saving the file gets no ATTRIB
     * inotify event afterwards. */
    MUTANT_LATE,
    MUTANT_LOCKED,  /* the kernel is notified of a change while the core's mutex is held */
    MUTANT_LONGER,  /* after a lost reply, another client's longer value counts as this mount's */
    MUTANT_LOOK,    /* changes that no watch reports are never detected */
    MUTANT_LOST,    /* a write whose reply was lost is assumed to have succeeded */
    MUTANT_MARK,    /* a znode that is created before it is written is not marked */
    MUTANT_MOVED,   /* a new file whose directory was deleted is dropped without an error */
    MUTANT_NAMES,   /* a directory is not listed again when its child watch fires */
    MUTANT_NEWS,    /* incremental updates of a listing are not checked for completeness */
    MUTANT_OWN,     /* a write by this mount raises a second inotify event */
    MUTANT_PASS,    /* a reader sees a new version in the middle of reading a file */
    MUTANT_PID,     /* all callers with pid 0 are treated as the same process */
    MUTANT_QUIET,   /* a change in a user.zk.quiet directory is ignored even for an opened file */
    MUTANT_RECEIPT, /* the receipt of an append is never read */
    MUTANT_RELEASE, /* a close releases an fcntl lock before it has sent its appended bytes */
    MUTANT_RENEW,   /* a directory's child watch is not renewed under a recursive watch */
    MUTANT_RESEND,  /* an append that is missing after a lost reply is not sent again */
    MUTANT_SESSION, /* the cache is not reread after the session is lost */
    MUTANT_SIGNAL,  /* any signal interrupts a close or another change in progress */
    MUTANT_SIZE,    /* after an open, the kernel keeps the size of an older version */
    MUTANT_TREE,    /* the watches of files are removed without adding a recursive watch */
    MUTANT_TRIMMED, /* an append is not recognised once the start of its log has been cut off */
    MUTANT_TURN,    /* a lock is granted to a waiter that is not first in the queue */
    MUTANT_TWICE,   /* a new file is reported as changed as well as created */
    MUTANT_UNWATCH, /* unneeded watches are not removed from the server */
    MUTANT_UPDATE,  /* a transaction from .zk/update is resent although its outcome is unknown */
    MUTANT_VERSION, /* a write ignores the expected version, and overwrites any value */
    MUTANT_WATCH,   /* a file is not reread when its watch fires */
    MUTANT_COUNT,
};

extern enum mount_mutant mount_mutant; /* the deliberate bug that is currently enabled */
#define MUTANT(name) (mount_mutant == MUTANT_##name)

#else
#define MUTANT(name) 0
#endif

#endif
