/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_UNWATCHED_LISTING_H
#define FUSEFS_CORE_TREE_UNWATCHED_LISTING_H

/*
 * What a program that only walks through a directory is told of the names in it: what they are, and their inode numbers.
 * One request a name, which leaves no watch; to arm the directory takes three, and leaves two.
 *
 *      find, updatedb   have read one, look the next up --> glance --> read its names, and go on
 *      all others       look it up, or a file in it, or come back --> fetch_arm
 *
 * No watch covers a glance, so it is good for one reading of the names, at once, and for what is asked without a server.
 * What it has seen of the ACLs lasts: no watch covers those anyway, and a Stat tells whether they are still the same.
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

/* Returns a glance at these names that has seen nothing yet, with one reference; NULL without memory. */
struct unwatched_listing *unwatched_listing_new(struct listing *names);
struct unwatched_listing *unwatched_listing_ref(struct unwatched_listing *g);
/* Gives a reference back. NULL is fine. */
void unwatched_listing_unref(struct unwatched_listing *g);

/* Returns what the glance has seen of that name; NULL if nothing, or if g is NULL. */
const struct unwatched_entry *unwatched_listing_find(const struct unwatched_listing *g,
                                                     const char *name);
/* Returns what the glance of the inode's directory has seen of it; NULL, too, if that was another life of the znode. */
const struct unwatched_entry *unwatched_listing_find_inode(const struct inode *inode);
/* Whether the directory has a glance that still tells its attributes: its names and data are watched, and a walk takes a
 * while. */
bool unwatched_listing_lasts(const struct inode *dir, int64_t now_ms);
/* Whether it also tells what the names are now. */
bool unwatched_listing_is_fresh(const struct inode *dir, int64_t now_ms);
/* Whether a walker who finds no fresh glance is given another one. If not, he is taken for somebody who has come back. */
bool unwatched_listing_is_enough(const struct inode *dir);

#endif
