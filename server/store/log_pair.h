/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_LOG_PAIR_H
#define SERVER_STORE_LOG_PAIR_H

/*
 * Checks whether a transaction log belongs to the snapshots in the data directory. The two can be
 * mismatched when dataLogDir is set: its disk may be unmounted, an old disk may have been mounted
 * in its place, or the dataLogDir line may have been lost from zoo.cfg. With only its snapshots, a
 * server would start with an outdated tree, and would vote with that tree in elections.
 *
 * To detect a mismatch, both directories store the same id. The file dataLogDir/version-2/logId
 * holds only the id, such as "1766322000123". The file dataDir/version-2/expectedLog holds the id
 * and the last log directory, such as "1766322000123 /txns/version-2".
 *
 * A directory may hold data and no id, for example if Apache's server has written it. It gets one
 * when zkserver starts on it.
 */
#include "server/store/fsops.h"
#include "server/store/version_dir.h"

enum log_pair_state {
    LOG_PAIR_GOOD,
    LOG_PAIR_NEW, /* an id is missing, but nothing suggests that the log is the wrong one */
    /* The directories have no common id yet, and there are several snapshots but no log. */
    LOG_PAIR_DOUBTFUL,
    LOG_PAIR_MISSING, /* the snapshots had a log, but the log directory has none */
    LOG_PAIR_FOREIGN, /* the log belongs to other snapshots, because the ids differ */
};

struct log_pair {
    enum log_pair_state state;
    int64_t id;
    char *expected_dir; /* owned; the directory that last held the snapshots' log, or NULL */
};

/* Reads the ids of both directories, and determines whether the log belongs to the snapshots. The
 * argument snapshots lists the snapshots in snapshot_dir. Returns 0 or -errno. On success, the
 * caller must free the contents of *out with log_pair_fini. */
int log_pair_read(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                  const struct version_list *snapshots, struct log_pair *out);
void log_pair_fini(struct log_pair *pair);
/* Records durably that the log in log_dir belongs to the snapshots in snapshot_dir. Writes nothing
 * if the files already record that. Returns 0 or -errno. */
int log_pair_write(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                   const struct log_pair *pair);
/* Marks the two directories as belonging together by giving them a common id, unless snapshot_dir
 * already has an id. The old log is not checked, because this function is called when a new log
 * begins, for example after a leader has sent a snapshot. Returns 0 or -errno. */
int log_pair_begin(const struct fsops *fs, const char *snapshot_dir, const char *log_dir);

#endif
