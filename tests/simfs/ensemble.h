/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_ENSEMBLE_H
#define TESTS_SIMFS_ENSEMBLE_H

/*
 * The ensemble as clients see it: one tree, which changes step by step, and what it has ever been. Watches are those of a
 * connection, as at a real server. Errors are libzookeeper's.
 *
 * A path has an entry for ever once it was named, so that its past can be asked for; but for ephemeral ones.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <zookeeper/zookeeper.h>

#include "common/htable.h"
#include "common/list.h"
#include "common/proto/metadata.h"

enum { ENSEMBLE_PATH_BYTES = 112, CHILDREN_MAX = 64 };

struct moment {
    int64_t zxid;
    bool is_there;
    uint64_t data_hash; /* of its bytes */
    int len;            /* of these */
};

struct entry {
    struct list link;
    struct hlink by_path;
    char path[ENSEMBLE_PATH_BYTES];
    bool is_there;
    bool is_of_try; /* came up between ensemble_try_begin and ensemble_try_end */
    bool is_saved;  /* was touched in that time */
    struct Stat stat;
    int perms;              /* ZOO_PERM_ bits that everybody has */
    struct metadata metadata;
    int64_t acl_zxid;       /* of the last setACL */
    char *data;             /* owned; NULL: null data */
    int64_t changed_us;
    struct moment *moments; /* owned; what it has been, the first first */
    size_t count;
};

enum {
    WATCH_DATA = 1,
    WATCH_KIDS = 2,
    WATCH_BIRTH = 4, /* of what is not there; the server has it as DATA */
    WATCH_TREE = 8,  /* stays, and tells of all below, too */
};

/* Of one connection. */
struct watcher {
    struct list link;
    struct list watches;
    int64_t withheld_zxid; /* the earliest change that was withheld from it, or INT64_MAX */
    void (*on_event)(void *owner, int type, const char *path);
    void *owner;
};

void ensemble_begin(void);
void ensemble_end(void);

int64_t ensemble_zxid(void);
struct entry *ensemble_entry(const char *path);
/* Calls fn for each child that is there. */
void ensemble_each_child(const char *path, void (*fn)(void *arg, const char *name), void *arg);
uint64_t ensemble_hash(const void *data, int len);

/* Each is ZOK or why it was not done. data NULL with len -1: null data. owner: 0, the session that it ends with, or that it
 * is a container. */
enum { OWNER_CONTAINER = -1 };
int ensemble_create(const char *path, const void *data, int len, int64_t owner);
int ensemble_create_with(const char *path, const void *data, int len, int64_t owner,
                         struct metadata metadata);
int ensemble_create_unreadable(const char *path);
/* The number that the name of the next sequential one beside this path gets. */
int ensemble_number(const char *path);
/* The server deletes the containers that have become empty. */
void ensemble_delete_containers(void);
int ensemble_set(const char *path, const void *data, int len, int version);
/* Sets the data that the znode has, within the transaction that has created it. */
void ensemble_set_again(const char *path);
int ensemble_delete(const char *path, int version);
int ensemble_check(const char *path, int version);
/* No watch tells of it, but it can release withheld events. */
void ensemble_set_perms(const char *path, int perms);
int ensemble_set_acl(const char *path, int perms, struct metadata metadata, int aversion);
/* fn sees each znode after each of its changes. */
void ensemble_observe(void (*fn)(const struct entry *e));
/* Servers since 3.8.4 tell nobody of a change who may not read the znode, and forget his watch; nor do they give him its Stat.
 * Those of some runs do. In half of those runs they keep the watch until the znode is readable
 * again, as zkserver does, unless the znode is deleted. */
bool ensemble_is_discreet(void);
/* In some runs, as with WatchManagerOptimized. The connection stays open. */
bool ensemble_refuses_add_watch(void);
/* ZOK or ZNOAUTH. */
int ensemble_may(const char *path, int perm);
/* All or none: whether each step would succeed behind those before it. */
void ensemble_try_begin(void);
void ensemble_try_end(void);
void ensemble_end_session(int64_t owner);

/* on_event NULL: a list of watches, and nothing more. */
void watcher_begin(struct watcher *w, void (*on_event)(void *owner, int type, const char *path), void *owner);
void watcher_end(struct watcher *w);
void watcher_add(struct watcher *w, const char *path, int kinds);
/* Records that a change was withheld from the watcher, if this run's servers do so. */
void watcher_withhold(struct watcher *w, const char *path, int kinds, int64_t zxid);
bool watcher_has(const struct watcher *w, const char *path, int kinds);
/* What was there of these kinds. */
int watcher_remove(struct watcher *w, const char *path, int kinds);
/* fn may add and remove watches of others. */
void watcher_each(struct watcher *w, void (*fn)(void *arg, const char *path, int kinds), void *arg);

#endif
