/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_UNWATCHED_LISTING_H
#define FUSEFS_CORE_TREE_UNWATCHED_LISTING_H

/*
 * A listing with file types and inode numbers, for a program that only traverses the directory. It costs one request per name
 * and sets no watch; arming the directory costs three, and sets two.
 *
 *      find, updatedb   look it up after reading another one --> fetch_unwatched
 *      all others       look it up, or a file in it, or return to it --> fetch_arm
 *
 * Being unwatched, it is valid for one readdir, at once or by the traversal that has read it ahead, and for offline use. Its ACLs last longer: they have no watch
 * anyway, and a Stat shows whether they have changed.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fusefs/core/tree/inode.h"

struct unwatched_entry {
    struct Stat stat; /* czxid 0: not read */
    uint8_t kind;     /* enum inode_kind */
    uint8_t perms;    /* ZOO_PERM_ bits that the ACL grants to this session */
    bool perms_known;
    bool is_link; /* by the ACL that came with the Stat */
};

struct unwatched_listing {
    unsigned refs;
    struct listing *names;           /* counted */
    struct unwatched_entry *entries; /* owned; in the order of the names */
    unsigned subdirs;
    int64_t read_ms; /* monotonic */
    bool is_used;    /* the names have been read by it */
    bool is_second;  /* the one before was too old when they were to be */
};

/* Returns one with no entry read yet, and one reference; NULL without memory. */
struct unwatched_listing *unwatched_listing_new(struct listing *names);
struct unwatched_listing *unwatched_listing_ref(struct unwatched_listing *g);
/* Gives a reference back. NULL is fine. */
void unwatched_listing_unref(struct unwatched_listing *g);

/* Returns the entry of that name; NULL if it was not read, or if g is NULL. */
const struct unwatched_entry *unwatched_listing_find(const struct unwatched_listing *g,
                                                     const char *name);
/* Returns the inode's entry in its directory; also NULL if that is of another incarnation of the znode. */
const struct unwatched_entry *unwatched_listing_find_inode(const struct inode *inode);
/* Whether the directory has one that is still valid for its attributes: its names and data are watched, and a traversal
 * takes a while. */
bool unwatched_listing_lasts(const struct inode *dir, int64_t now_ms);
/* Whether it also tells what the names are now. */
bool unwatched_listing_is_fresh(const struct inode *dir, int64_t now_ms);
/* Whether a traversal that finds no fresh one gets another. If not, the caller counts as a regular user. */
bool unwatched_listing_is_enough(const struct inode *dir);

#endif
