/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_FETCH_READ_H
#define FUSEFS_CORE_READ_FETCH_READ_H

/*
 * Carries a single read of a znode from its ZooKeeper request to the update of the cache. This
 * header is private to read/. A read either belongs to a batch, for which a caller waits, or runs
 * in the background, for example because a watch has fired. A reply may show that more has to be
 * read, and the same batch then waits for those reads too.
 *
 *      fetch.c, refetch.c --> fetch_planned --> request --> reply --> cache_learn_...
 *                                  ^                                        |
 *                                  +------- refresh_plan_after_answer ------+
 */
#include <stdbool.h>
#include <stdint.h>

#include <zookeeper/zookeeper.h>

#include "common/list.h"
#include "fusefs/core/read/wait_queue.h"

struct core;
struct inode;
struct refresh_plan;

/* A group of reads. The callback `done` is called once, when all of them have completed. */
struct fetch_batch {
    int pending; /* the number of unfinished reads, plus other holders of the batch */
    int rc;      /* the result for `done`: ZOK, or the error that made the batch fail */
    done_fn done;
    void *arg;
    /* The batch reads all children of a directory for fetch_arm. It fails if any read fails with an
     * error other than ZNONODE or ZNOAUTH. */
    bool is_arming;
};

struct fetch_read {
    struct list link; /* in core->refetch->relists, while the read is delayed */
    struct core *core;
    struct inode *inode; /* holds a reference, so that the inode is not freed during the read */
    char *path; /* owned; the requested path, which stays the same if the inode is renamed */
    /* If a different inode had taken over this path when the reply arrived, this is the node id of
     * that inode. Otherwise it is 0. */
    uint64_t successor;
    struct fetch_batch *batch; /* NULL for a background read, which is retried if it is refused */
    bool decides;              /* if this read fails, its error becomes the batch's result */
    bool arms;                 /* after listing the directory, read and watch each child too */
    bool is_alone;             /* the reply must not trigger follow-up reads */
    /* Also read the data if the Stat shows a change; see refresh_plan.value_if_changed. */
    bool wants_new_value;
    bool is_unreadable;  /* the server denied reading the data, so only the Stat is available */
    bool is_one_of_many; /* the request is sent together with many other requests */
    bool is_of_names;    /* the reply may reveal created or deleted names; see renames.h */
    /* True if the directory is not listed again. Instead its Stat is read, to confirm that watch
     * events have reported all changes to its entries; see listing_delta.h. */
    bool is_by_delta;
    uint8_t acl_tries; /* how often the read was repeated because the ACL was missing */
    /* With is_by_delta: the value of inode->dir.child_watch.events when the read was sent. */
    uint16_t child_events;
};

/* Returns true if rc gives the state of the znode: it exists, is missing, or may not be read. */
static inline bool fetch_is_answer(int rc)
{
    return rc == ZOK || rc == ZNONODE || rc == ZNOAUTH;
}

/* Returns a new batch of reads. The caller must call fetch_batch_leave after it has issued the
 * reads. */
struct fetch_batch *fetch_batch_new(done_fn done, void *arg);
/* Takes a reference to the batch of reads. The batch does not complete until a matching
 * fetch_batch_leave drops the reference. */
void fetch_batch_join(struct fetch_batch *b);
/* Drops a reference to the batch of reads. Dropping the last reference calls the batch's callback
 * and frees the batch. b may be NULL. */
void fetch_batch_leave(struct fetch_batch *b);

/* Returns a new read of the inode that belongs to the batch, or a background read if batch is NULL.
 * The caller must then send it with one of the fetch_request_ functions. */
struct fetch_read *fetch_read_new(struct core *core, struct inode *inode,
                                  struct fetch_batch *batch);

/* These four functions send a read of the znode's data, Stat, children or ACL. All but the read of
 * the ACL set a watch. The struct fetch_read is freed when its reply has been handled. */
void fetch_request_value(struct fetch_read *r);
void fetch_request_stat(struct fetch_read *r);
void fetch_request_children(struct fetch_read *r);
void fetch_request_perms(struct fetch_read *r);
void fetch_request_synced_perms(struct fetch_read *r);

/* Sends the reads that the plan lists, as part of the batch, or in the background if batch is NULL.
 * Returns the read of the znode's data, or NULL if the plan has none. */
struct fetch_read *fetch_planned(struct core *core, struct inode *inode,
                                 const struct refresh_plan *plan, struct fetch_batch *batch);

/* Sends delayed getChildren requests at once. This applies to directories in which the kernel may
 * have cached a name as absent although the name now exists. */
void fetch_relist_now(struct core *core);

/* Requests what `ls -l` needs to know about the inode: its Stat if wants_stat is true, and its ACL
 * unless the ACL is already known. */
void fetch_look(struct core *core, struct inode *inode, bool wants_stat, struct fetch_batch *batch);

/* ---- fetch.c --------------------------------------------------------------------------------- */

/* Continues fetch_arm once the directory's listing is known. Sets a recursive watch first if the
 * directory should get one (tree_watch_first), and then reads the children. */
void fetch_below(struct core *core, struct inode *dir, struct fetch_batch *arming);
/* Reads the missing attributes of each child of the directory, and sets a watch on each child. The
 * children are skipped if there are too many to watch individually (fetch_is_partial). */
void fetch_children(struct core *core, struct inode *dir, struct fetch_batch *arming);
/* Returns true if the directory's children are not watched individually, because there are too many
 * or because the directory has user.zk.quiet. When that first becomes true, the inodes of unused
 * children are freed. The directory's listing must be known. */
bool fetch_is_partial(struct core *core, struct inode *dir);

/* Records that the session may have watches on the znode that the mount does not rely on. The mount
 * removes those watches when it frees the inode. Does nothing if `inode` is NULL, or if the inode
 * has a listing or a child watch that is in use. */
void fetch_note_stray_watch(struct inode *inode);

#endif
