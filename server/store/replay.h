/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_REPLAY_H
#define SERVER_STORE_REPLAY_H

/*
 * Replays the log from any snapshot of a data directory, one txn at a time. Unlike recovery it takes no lock and writes
 * nothing, so a server, also Apache's, may be running.
 *
 *      replay_load(snapshot)   then for each txn:   replay_read   data_tree_apply   replay_check
 *
 * Errors are -ENODATA for a gap, -EBADMSG for a damaged file, or another -errno; `error` describes them. One thread.
 */
#include "server/store/snapshot_reader.h"
#include "server/store/txnlog_reader.h"
#include "server/tree/data_tree.h"

struct replay_files {
    char *snapshot_dir;
    char *log_dir;                     /* NULL with a backup */
    const struct version_file *backup; /* NULL, or the only file of snapshot_dir to be read */
    /* NULL, or a directory with txns that were cut off the log (replaced.h). They take the place of all later ones. */
    char *branch_dir;
    bool is_set_aside;      /* version-2.replaced-* or version-2.before-* */
    size_t frame_bytes_max; /* jute.maxbuffer */
    bool ignores_digests;   /* digest.enabled=false */
};

struct replay_options {
    const struct fsops *fs;
    struct replay_files files; /* borrowed until replay_fini */
    struct data_tree_config tree;
    int64_t now_ms; /* wall clock */
};

/* A place in the history: just after a txn. */
struct point {
    enum { POINT_NONE, POINT_ZXID, POINT_TIME } kind;
    int64_t value; /* a zxid, or wall-clock ms */
};

/* Whether the txn is later than the point. False for POINT_NONE. */
static inline bool point_precedes(struct point p, const struct txn_header *hdr)
{
    return p.kind != POINT_NONE && p.value < (p.kind == POINT_ZXID ? hdr->zxid : hdr->time_ms);
}

enum replay_digest {
    REPLAY_UNVERIFIED, /* no txn since the snapshot had a digest */
    REPLAY_DIFFERS,    /* the snapshot is fuzzy and holds later changes, or txns are missing */
    REPLAY_AGREES,     /* the tree is the one that the leader had */
};

struct replay {
    struct replay_options options;
    const char *log_dir;           /* for messages */
    int64_t branch_zxid;           /* the first txn of branch_dir; INT64_MAX without one */
    struct version_list snapshots; /* at least one */
    struct data_tree *tree;
    struct snapshot_info info; /* of the loaded snapshot */
    enum replay_digest digest;
    int64_t agreed_zxid; /* the latest txn whose digest has agreed, since replay_init; 0: none */
    struct txnlog_reader *reader;
    int64_t zxid;           /* of the last txn read; at first, where reading starts */
    int64_t time_ms;        /* of that txn; 0: none was read */
    int64_t previous_zxid;  /* zxid before that txn */
    int64_t epoch_end_zxid; /* of the last epoch, while only failed writes have followed; else -1 */
    char *error;
};

/* Call replay_fini also after a failure. */
int replay_init(struct replay *r, const struct replay_options *options);
void replay_fini(struct replay *r);
/* Sets r->error, and returns rc. The arguments may refer to the old error. */
int replay_fail(struct replay *r, int rc, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* Returns the number of snapshots at or before zxid, which is the index of the first later one. */
size_t replay_count_snapshots(const struct replay *r, int64_t zxid);
/* Returns the index of the oldest snapshot that the log continues, or else of the newest. *time_ms is that of the next txn,
 * or 0. Moves the reading position. */
size_t replay_find_oldest(struct replay *r, int64_t *time_ms);

/* As txnlog_find_file_at, for these files. */
int replay_find_file_at(const struct replay *r, int64_t wall_ms, int64_t *zxid);

/* Returns a checksum of the Stats of the subtree at path; without one, of the deletions that would show that there was
 * one. Every change in the subtree alters a Stat for good, so equal sums on both sides of a gap prove that the missing
 * txns did not touch it. */
uint64_t replay_sum_subtree(const struct replay *r, const char *path);
/* Returns a checksum that only a deletion in the subtree alters. gap_zxid is the last txn before the gap, on both sides
 * of it. */
uint64_t replay_sum_deletions(const struct replay *r, const char *path, int64_t gap_zxid);

/* Fills the tree from a snapshot; reading continues after it. */
int replay_load(struct replay *r, size_t index);
/* Reading continues after zxid, whatever the tree holds. */
void replay_seek(struct replay *r, int64_t zxid);
/* 1: *txn is valid until the next call; 0: the end of the log; or an error. */
int replay_read(struct replay *r, struct txn *txn);
/* After the txn was applied: updates r->digest, and finds a gap at the start of an epoch, where zxids do not show it. */
int replay_check(struct replay *r, const struct txn *txn);
/* Whether only later txns can show a gap before this one: it is among the failed writes, which have no digest, at the start
 * of an epoch. */
static inline bool replay_awaits_digest(const struct replay *r)
{
    return r->epoch_end_zxid >= 0;
}

#endif
