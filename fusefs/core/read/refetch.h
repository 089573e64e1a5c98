/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_REFETCH_H
#define FUSEFS_CORE_READ_REFETCH_H

/*
 * What is read again because something has changed elsewhere, or may have: a watch fired, a name appeared, a session ended and
 * its watches with it. These reads have no deadline, and nobody waits for them. They share a window (background.h).
 *
 * A change of our own uses up the watch that was on the node, and its answer says all that the watch could tell. So the node is
 * read once more only to be watched, and not while it is about to be changed again:
 *
 *      setData under way:  the watch fires, nothing is read (inode_local(inode)->writing)
 *      answered:           refetch_note_own; the node is read at the end of the step
 *      again and again:    it is read when a pause is over, or by whoever looks at it before
 *
 * That read is a getData even of what we have just written: exists would leave a watch for ever if the node is gone by then.
 */
#include <stdbool.h>
#include <stddef.h>

#include "common/list.h"

struct core;
struct inode;

/* After so many watch events since its last use, a znode is followed only while a program needs it. */
enum { REFETCH_BUSY_EVENTS = 16 };

struct refetch {
    /* struct inode, to be watched again at the end of a step in which there is a server. */
    struct list now;
    struct list later; /* struct inode, to be watched again after a pause */
    struct list relists; /* struct fetch_read, of listings that are delayed */
    bool is_timed;     /* a timer runs for that pause */
    /* struct inode, referenced: directories to be armed at the next connection. */
    struct list to_arm;
    struct list arming; /* the same, waiting for the window */
    bool has_arming_job;
    bool has_arming_timer; /* after a server has refused a read of one */
    int arming_pause_ms;   /* of the last such timer; 0: a directory has been armed since */
    unsigned name_reads; /* in flight, of changed listings and of new names; see renames.h */
    bool has_busy;       /* a busy znode has had an event since the last eviction */
};

void refetch_init(struct refetch *r);

/* Reads what a watch that has fired makes due. type: ZOO_CHANGED_EVENT ... */
void refetch_on_watch(struct core *core, int type, const char *path);
/* Takes in what the watch of a tree tells of a name in dir. */
void refetch_on_child(struct core *core, int type, const char *dir, const char *name);
/* Records that a program has looked the inode up, or opened it. */
void refetch_note_used(struct inode *inode);
/* Whether the inode has had REFETCH_BUSY_EVENTS since then. */
bool refetch_is_busy(const struct inode *inode);
/* Reads a name that has appeared in a directory, to find out what it is. */
void refetch_listed(struct core *core, struct inode *inode);
/* Reads a name in dir that this mount has taken out of the listing, and another znode has got meanwhile. The directory's watch
 * may have told of both changes before the mount knew of its own. */
void refetch_successor(struct core *core, struct inode *dir, const char *name);

/* Arms the directories that could not be armed without a server. */
void refetch_on_connected(struct core *core);
/* Does the same after a pause, since a server has refused a read of one. */
void refetch_arm_later(struct core *core);
/* Takes in that a background read was refused, and will be sent again. Returns whether locks have to wait for it. */
bool refetch_on_refused(struct core *core, const char *path);
/* Begins to read all that is needed again, in a session that has no watches yet. The differences are raised as events. */
void refetch_everything(struct core *core);

/* Notes that the inode has to be watched again, because this mount has changed it or has made it. changed is the inode itself,
 * or its directory. */
void refetch_note_own(struct core *core, struct inode *inode, struct inode *changed);
/* Notes that a read of the inode got no answer. It is made again when there is a server, if the inode is needed then: who
 * watches it is not to miss a change because nobody asks again. */
void refetch_note_unread(struct core *core, struct inode *inode);
/* Notes that the directory could not be armed. Whoever has looked it up may be about to watch it. */
void refetch_note_unarmed(struct core *core, struct inode *dir);
/* Whether the directory waits for that. */
bool refetch_is_to_arm(const struct inode *dir);

/* Reads what the first two have noted, but for what waits for a pause. For the end of each step. */
void refetch_own(struct core *core);
/* Reads what waits for a pause, too. What others have changed there is known before the caller's next answer. */
void refetch_own_now(struct core *core);

#endif
