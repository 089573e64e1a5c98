/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TREE_INODE_H
#define FUSEFS_CORE_TREE_INODE_H

/*
 * The inode table: which znode a FUSE node id stands for, and what is known of it. A node id is one
 * life of one znode: deleted and created again, or turned from a file into a directory, it gets a new
 * one, and the old one answers ESTALE for ever. Numbers are not used twice.
 *
 *      by_path  live znodes only           by_ino  everything that the kernel or an operation may name
 *         "/app" ----+                        7 ----+
 *                    v                              v
 *                 inode (ino 7, "/app") --parent--> inode (ino 1, "/")
 *                    | kids: the inodes below, alive or dead, each of which counts on its parent
 *                    v
 *                 inode (ino 9, "/app/db")
 *
 * An inode is kept while the kernel remembers it (nlookup), something that waits holds it (refs), something
 * hangs below it, or its directory is armed: then its copy is compared with what the ensemble says, and
 * the differences are raised as events.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>
#include <zookeeper/zookeeper.h>

#include "common/htable.h"
#include "common/list.h"
#include "fusefs/core/compat/state.h"
#include "fusefs/core/control/state.h"
#include "fusefs/core/file/state.h"
#include "fusefs/core/notify/state.h"
#include "fusefs/core/read/state.h"
#include "fusefs/core/tree/directory.h"
#include "fusefs/core/tree/watch_state.h"

struct memfile;
struct times;
struct value;

enum { INODE_ROOT = 1 };

/* Every ZOO_PERM_ bit. */
enum { PERMS_ALL = 31 };

enum inode_kind {
    INODE_UNKNOWN, /* listed by its parent, not read yet */
    INODE_FILE,
    INODE_DIR,
    INODE_MEMFILE, /* a file in memory, see memfile.h; no znode, as all that follow */
    /* The control directory, its directories and its files; no znodes of their own, not found by path. */
    INODE_CONTROL_DIR,
    INODE_CONTROL_EPHEMERAL, /* a name created in this one and the next ones makes a znode */
    INODE_CONTROL_SERVICE,
    INODE_CONTROL_SEQUENTIAL,
    INODE_CONTROL_EPHEMERAL_SEQUENTIAL,
    INODE_CONTROL_CONTAINER,
    INODE_CONTROL_TTL_SECONDS,
    INODE_CONTROL_TTL,  /* has a directory for each number of seconds */
    INODE_CONTROL_MADE, /* the file of such a name; see control_made.h */
    INODE_CONTROL_DATA,
    INODE_CONTROL_STAT,
    INODE_CONTROL_ACL,
    INODE_CONTROL_LOCK,
    INODE_CONTROL_SESSION,
    INODE_CONTROL_STATS,
};

struct inode {
    /* Which one it is. */
    struct hlink by_ino; /* first, see inode_from_link */
    struct hlink by_path;
    struct list all; /* in inode_table.all */
    struct list children;
    struct list sibling;  /* in parent->kids */
    struct inode *parent; /* counted by being in its kids; NULL for the root */
    uint64_t ino;         /* node id, between the kernel and us */
    uint64_t st_ino;      /* that programs see, see st_ino.h; 0 until there is a znode */
    char *path;           /* owned; of the znode, or of the control file as shown */
    enum inode_kind kind;
    bool dead;        /* the znode is gone, or not this inode's any more */
    uint64_t nlookup; /* references that the kernel holds */
    bool is_helpers;  /* all of them come from events: no program has it, so none watches it */
    unsigned refs;    /* references of handles, and of what waits */

    /* The copy of the znode, see cache.h. */
    struct watch_state watch; /* what watches tell of it */
    struct Stat stat;         /* zero until stat_known; set by inode_set_stat */
    bool stat_known;
    bool perms_known;        /* perms are those of the ACL at stat.aversion */
    unsigned perms;          /* ZOO_PERM_ bits that the ACL grants to this session */
    struct value *value;     /* counted; the bytes of stat.mzxid, NULL if not kept */
    struct list lru;         /* in inode_table.lru while value is kept */
    struct times *times;     /* owned; NULL: the znode has them all. See times.h */
    struct memfile *memfile; /* owned; INODE_MEMFILE only */
    int64_t changed_ms;      /* monotonic time of the last change of the data seen; 0: none */

    /* Parts that other modules own. */
    struct inode_directory dir;
    struct inode_fetch fetch;
    struct inode_local_writes local;
    struct inode_tree_watch tree_watch;
    struct inode_readahead readahead;
    struct inode_open_files open;
    struct inode_page_cache pages;
    struct inode_last_reader last_reader;
    struct inode_notify notify;
    struct inode_made made;
};

/* The watches that a freed inode has left at the server, or a look at what was not there. */
struct dropped_watch {
    struct list link;
    char *path; /* owned */
    bool data;
    bool children;
    bool tree; /* one of all below it, see tree_watch.h */
};

struct inode_table {
    struct htable by_ino;
    struct htable by_path;
    struct list all;
    struct list lru;      /* inodes that keep a value, longest unused first */
    size_t value_bytes;   /* kept in them */
    uint64_t data_bytes;  /* of all live files and znodes that are known */
    size_t memfile_bytes; /* taken by scratch files */
    size_t memfile_count;
    uint64_t next_ino;
    uint64_t seed;
    uint64_t root_hash; /* st_ino_walk of what the mount shows as its root */
    size_t count;
    struct inode *root;  /* always there, a directory */
    struct htable times; /* struct times, of znodes that have no inode */
    struct list dropped; /* struct dropped_watch, whoever takes them out frees them: unwatch.c */
    /* Frees inode->scratch, which is not NULL, and sets it to NULL. */
    void (*free_memfile)(struct inode_table *t, struct inode *inode);
};

void dropped_watch_free(struct dropped_watch *d);
/* Notes watches at the path that no inode needs any more, for unwatch.h. */
void inode_drop_watches(struct inode_table *t, char *take_path, bool data, bool children);

void inode_table_init(struct inode_table *t, uint64_t seed);
void inode_table_fini(struct inode_table *t);

/* Returns a new inode, alive and findable by path; parent is NULL only for the root. No reference is counted: the caller
 * takes one, or calls inode_reap. */
struct inode *inode_add(struct inode_table *t, struct inode *parent, const char *path,
                        enum inode_kind kind);
/* Returns the inode of this node id, dead or alive, or NULL. */
struct inode *inode_find(const struct inode_table *t, uint64_t ino);
/* Returns the live inode at the path, or NULL. */
struct inode *inode_find_path(const struct inode_table *t, const char *path);
/* Returns the live child of that name, or NULL. */
struct inode *inode_find_child(const struct inode_table *t, const struct inode *dir,
                               const char *name);
/* Returns the live child of that name; a new one of that kind if there is none. */
struct inode *inode_get_child(struct inode_table *t, struct inode *dir, const char *name,
                              enum inode_kind kind);

void inode_set_kind(struct inode *inode, enum inode_kind kind);
void inode_set_stat(struct inode_table *t, struct inode *inode, const struct Stat *stat);
/* Ends the life of an inode whose znode is gone, and of everything below it. They are not found by path any more. */
void inode_kill(struct inode_table *t, struct inode *inode);
/* Has the inode stand for the znode at path, below dir, after a local rename. It keeps its number. */
void inode_move(struct inode_table *t, struct inode *inode, struct inode *dir, const char *path);

/* Gives each of two files the other's place. */
void inode_exchange(struct inode_table *t, struct inode *a, struct inode *b);

struct inode *inode_ref(struct inode *inode);
/* Gives a reference back, which may free the inode. NULL is fine. */
void inode_unref(struct inode_table *t, struct inode *inode);
/* Gives so many of the kernel's references back, which may free the inode. */
void inode_forget(struct inode_table *t, struct inode *inode, uint64_t count);
/* Frees the inode, and ancestors that waited for it, if nobody needs them. A directory that no program has loses its listing, so
 * that the mount does not follow what comes and goes in it. */
void inode_reap(struct inode_table *t, struct inode *inode);
/* Reaps the inode that a read has put in the place of this one, if the caller is the last who holds it and might go on with that. */
void inode_reap_successor(struct inode_table *t, const struct inode *held);
/* Frees the children of a directory that nobody needs. */
void inode_reap_children(struct inode_table *t, struct inode *dir);

/* Whether its copy has to be kept equal to the ensemble. */
bool inode_is_needed(const struct inode *inode);
/* Whether it stands for a znode, or might. */
bool inode_is_znode(const struct inode *inode);
bool inode_is_control(const struct inode *inode);
/* Whether it is a directory of the control directory in which names are created. */
bool inode_is_maker(const struct inode *inode);
/* Returns the directory whose control directory this is, or is in; the inode itself if it is no part of one. */
struct inode *inode_owner(struct inode *control);
bool inode_is_dir(const struct inode *inode);
static inline const char *inode_name(const struct inode *inode)
{
    const char *name = inode->path;
    for (const char *p = name; *p; p++) {
        name = *p == '/' ? p + 1 : name;
    }
    return name;
}

#endif
