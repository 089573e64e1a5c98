/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_REPLAY_H
#define SERVER_STORE_REPLAY_H

/*
 * Replays the transaction log from any snapshot of a data directory, one txn at a time. Unlike
 * recovery, a replay takes no lock and writes nothing, so zkserver or Apache's server may be
 * running on the directory.
 *
 * Call replay_load to load a snapshot. Then, for each txn, call replay_read, data_tree_apply and
 * replay_check.
 *
 * The functions return -ENODATA for a gap in the log, -EBADMSG for a damaged file, or another
 * -errno, and store a message in the field `error`. A replay is not thread-safe.
 */
#include "server/store/snapshot_reader.h"
#include "server/store/txnlog_reader.h"
#include "server/tree/data_tree.h"

struct replay_files {
    char *snapshot_dir;
    char *log_dir;                     /* NULL if the source is a single backup snapshot */
    const struct version_file *backup; /* if not NULL, the only file in snapshot_dir to read */
    /* If not NULL, a directory with txns that were truncated from the log (replaced.h). From the
     * first of these txns on, the replay reads this directory instead of log_dir. */
    char *branch_dir;
    /* True for a directory version-2.replaced-* or version-2.before-*, unless the log directory was
     * given separately. */
    bool is_set_aside;
    size_t frame_bytes_max; /* the value of jute.maxbuffer */
    bool ignores_digests;   /* true if the configuration has digest.enabled=false */
};

struct replay_options {
    const struct fsops *fs;
    struct replay_files files; /* borrowed until replay_fini */
    struct data_tree_config tree;
    int64_t now_ms; /* the current wall-clock time */
};

/* A point in the history, given as a zxid or a time. A txn with exactly that zxid or time counts as
 * before the point. */
struct point {
    enum { POINT_NONE, POINT_ZXID, POINT_TIME } kind;
    int64_t value; /* a zxid, or a wall-clock time in milliseconds */
};

/* Returns true if the txn with this header is later than the point. Always returns false for
 * POINT_NONE. */
static inline bool point_precedes(struct point p, const struct txn_header *hdr)
{
    return p.kind != POINT_NONE && p.value < (p.kind == POINT_ZXID ? hdr->zxid : hdr->time_ms);
}

enum replay_digest {
    REPLAY_UNVERIFIED, /* no txn since the snapshot has had a digest to compare */
    /* The digests differ, because txns are missing or the snapshot is fuzzy (it contains later
     * changes). */
    REPLAY_DIFFERS,
    REPLAY_AGREES, /* the digests match, so the tree is the same as the leader's was */
};

struct replay {
    struct replay_options options;
    const char *log_dir; /* the directory to name in error messages */
    int64_t branch_zxid; /* the first zxid in branch_dir, or INT64_MAX without a branch_dir */
    struct version_list snapshots; /* the available snapshots; never empty */
    struct data_tree *tree;
    struct snapshot_info info; /* describes the snapshot that was loaded last */
    enum replay_digest digest;
    int64_t agreed_zxid; /* the highest zxid whose digest has matched since replay_init, or 0 */
    struct txnlog_reader *reader;
    int64_t zxid;    /* the zxid of the last txn read, or the zxid after which reading starts */
    int64_t time_ms; /* the time of the last txn read, or 0 if none has been read */
    int64_t previous_zxid; /* the zxid that precedes the last txn read */
    /* The last zxid of the previous epoch, while the current epoch has logged only failed writes,
     * which have no digest to check. Otherwise it is -1. */
    int64_t epoch_end_zxid;
    char *error;
};

/* Prepares a replay and lists the snapshots. The caller must call replay_fini even if this function
 * fails. */
int replay_init(struct replay *r, const struct replay_options *options);
void replay_fini(struct replay *r);
/* Formats a message into r->error, and returns rc. The arguments may refer to the previous
 * r->error. */
int replay_fail(struct replay *r, int rc, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* Returns the number of snapshots at or before zxid, which is also the index of the first snapshot
 * after zxid. */
size_t replay_count_snapshots(const struct replay *r, int64_t zxid);
/* Returns the index of the oldest snapshot whose next txn is in the log. If there is no such
 * snapshot, returns the index of the newest snapshot. Sets *time_ms to the time of that next txn,
 * or to 0. This function moves the read position. */
size_t replay_find_oldest(struct replay *r, int64_t *time_ms);

/* Sets *zxid to the first txn of the newest log file that begins at or before wall_ms, or to -1 if
 * there is no such file. Searches branch_dir first, and then log_dir. Returns 0 or -errno. */
int replay_find_file_at(const struct replay *r, int64_t wall_ms, int64_t *zxid);

/*
 * Returns a checksum of the Stats in the subtree at path. Every change in the subtree alters a Stat
 * permanently. Equal checksums before and after a gap in the log therefore prove that the missing
 * txns did not touch the subtree.
 *
 * If the subtree does not exist, the checksum covers the number of deleted children of its nearest
 * ancestor. That number changes if the subtree was created and deleted during the gap.
 */
uint64_t replay_sum_subtree(const struct replay *r, const char *path);
/* Returns a checksum that changes when a znode in the subtree at path is deleted. If the subtree's
 * root is missing or was created after gap_zxid, deleting another child of one of its ancestors can
 * change the checksum too. To compare the trees before and after a gap in the log, pass the last
 * zxid before the gap as gap_zxid in both calls. */
uint64_t replay_sum_deletions(const struct replay *r, const char *path, int64_t gap_zxid);

/* Loads the tree from the snapshot at index, and moves the read position to just after that
 * snapshot. */
int replay_load(struct replay *r, size_t index);
/* Moves the read position to just after zxid, without changing the tree. */
void replay_seek(struct replay *r, int64_t zxid);
/* Reads the next txn. Returns 1 on success, 0 at the end of the log, or a negative error. *txn
 * stays valid until the next call. */
int replay_read(struct replay *r, struct txn *txn);
/* Checks the tree after the caller has applied txn to it, and updates r->digest. Also detects a gap
 * in the log at the start of an epoch, where the zxids alone do not reveal a gap. Returns 0, or
 * -ENODATA for a gap. */
int replay_check(struct replay *r, const struct txn *txn);
/* Returns true if the current epoch has had only failed writes so far. Failed writes have no
 * digest, so only a later txn can reveal whether the log has a gap before this epoch. */
static inline bool replay_awaits_digest(const struct replay *r)
{
    return r->epoch_end_zxid >= 0;
}

#endif
