/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_READ_READAHEAD_H
#define FUSEFS_CORE_READ_READAHEAD_H

/*
 * Read-ahead of listings, attributes and small values, for a thread that accesses the tree in listing order.
 *
 * Each thread has a stream, with a position in the depth-first order of the tree. A move to the next entry, or to one inside
 * the window, is a hit. Hits make a run, which reads the entries after the position:
 *
 *      a  a/1  a/2  a/3  b  b/1  b/2  c  c/1  d ...
 *              ^at  [------- window -------]^end
 *
 * A hit grows the window by a multiple of the bytes that it has used, and a miss halves it. A run reads only what its thread
 * has been seen to use: subdirectories, their entries, values. It stays below the deepest directory that contains all its hits.
 * What it has read is pinned until the mount's runs have ended.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/list.h"
#include "fusefs/core/read/wait_queue.h"

struct core;
struct inode;

enum {
    READAHEAD_STREAMS = 16,
    READAHEAD_PATH_SIZE = 1024,     /* longer paths are not followed */
    READAHEAD_ENTRY_BYTES = 1024,   /* what an entry counts as, without its value */
    READAHEAD_WINDOW_MAX = 4 << 20, /* bytes of one stream */
    READAHEAD_TOTAL_MAX = 8 << 20,  /* bytes of all */
};

enum readahead_access {
    READAHEAD_LOOKUP, /* of its attributes */
    READAHEAD_LIST,   /* opendir */
    READAHEAD_READ,   /* open for reading */
};

/* A thread's sequential access, from its first hit to a pause or a move elsewhere. */
struct readahead_run {
    uint64_t id;
    unsigned hits;
    size_t root_len;   /* of the prefix of the position that the run stays below; 0: "/" */
    size_t window;     /* bytes */
    size_t due;        /* bytes to be used before the window is filled again */
    size_t unread;     /* bytes used since the last open */
    unsigned refills;  /* because of replies, since the last access */
    int64_t filled_ms; /* monotonic */
    bool visits_dirs;
    bool descends;
};

struct readahead_stream {
    struct core *core;
    pid_t thread;
    bool has_listed;   /* it has opened a directory */
    bool is_walking;   /* after that, it has needed another directory armed */
    bool reads_values; /* it has opened a file lately */
    int64_t used_ms;   /* monotonic */
    unsigned in_flight;
    struct readahead_run run;
    char at[READAHEAD_PATH_SIZE];  /* the position; "": none */
    char end[READAHEAD_PATH_SIZE]; /* the last entry of the window; "": none */
};

struct readahead {
    struct readahead_stream streams[READAHEAD_STREAMS]; /* hashed by thread id */
    struct list pinned; /* struct inode_readahead; least recently needed first */
    size_t pinned_count;
    uint64_t last_run;
    bool has_timer;
};

void readahead_init(struct readahead *r);

/* Records an access to the znode at the path, and fills the window if that is due. */
void readahead_note(struct core *core, pid_t thread, const char *path,
                    enum readahead_access access);
/* Records a READAHEAD_LOOKUP of the name in the directory. */
void readahead_note_entry(struct core *core, pid_t thread, const struct inode *dir,
                          const char *name);

/* Records that the thread needs a directory armed. After a listing that begins a walk. */
void readahead_note_arming(struct core *core, pid_t thread);

/* Whether the thread is in a walk, so that the directories that it reaches are armed at once. */
bool readahead_is_walking(struct core *core, pid_t thread);
/* Whether it has listed a directory and entered no other, as ls -l does. Their summaries are enough for it. */
bool readahead_lists_only(struct core *core, pid_t thread);

/* Reads the attributes of an entry, unless they are known or being read. True: done is called when they have arrived. */
bool readahead_fetch_entry(struct core *core, struct inode *inode, done_fn done, void *arg);

/* True: the inode's attributes, or its value, are being read ahead, and done is called with the result. */
bool readahead_wait_for_attributes(struct inode *inode, done_fn done, void *arg);
bool readahead_wait_for_value(struct inode *inode, done_fn done, void *arg);

/* Frees inode->readahead, if there is one. */
void readahead_free_part(struct inode *inode);

#endif
