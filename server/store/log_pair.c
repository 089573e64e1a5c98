/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/log_pair.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "server/store/number_file.h"

enum { EXPECTED_BYTES_MAX = 8192 };

static const char id_name[] = "logId";
static const char expected_name[] = "expectedLog";

/* Reads the id and the log directory from the file expectedLog in dir. Returns 0, -ENOENT if the
 * file is missing, -EBADMSG if it is malformed, or another -errno. */
static int read_expected(const struct fsops *fs, const char *dir, int64_t *id, char **log_dir)
{
    struct buf content = BUF_EMPTY;
    char *path = fs_join(dir, expected_name);
    int rc = fs_read_file(fs, path, EXPECTED_BYTES_MAX, &content);
    free(path);
    if (rc != 0) {
        buf_fini(&content);
        return rc;
    }
    char *text = buf_take_str(&content);
    char *end;
    *id = strtoll(text, &end, 10);
    rc = end == text || *end != ' ' || *id <= 0 ? -EBADMSG : 0;
    *log_dir = rc == 0 ? xstrdup(end + 1) : NULL;
    free(text);
    return rc;
}

/* Sets *count to the number of log files in dir. Returns 0 or -errno. */
static int count_logs(const struct fsops *fs, const char *dir, size_t *count)
{
    struct version_list logs;
    int rc = version_list_read(fs, dir, VERSION_LOG, &logs);
    if (rc == 0) {
        *count = logs.count;
        version_list_fini(&logs);
    }
    return rc;
}

/* Decides whether log_dir belongs to the snapshots, when the snapshots expect a log but log_dir has
 * no logId file. A log_dir with log files is accepted, because an operator may have moved them
 * there without the logId file. An empty log_dir is accepted only if the snapshots name a different
 * log directory that has no log files either. In that case no log was ever started. */
static enum log_pair_state judge_without_id(const struct fsops *fs, const char *log_dir,
                                            const char *expected_dir, size_t log_count)
{
    size_t left_count = 0;
    bool is_elsewhere = strcmp(log_dir, expected_dir) != 0;
    bool was_empty =
        is_elsewhere && count_logs(fs, expected_dir, &left_count) == 0 && left_count == 0;
    return log_count > 0 || was_empty ? LOG_PAIR_NEW : LOG_PAIR_MISSING;
}

/* Decides whether the log belongs to the snapshots, when the snapshot directory has no expectedLog
 * file. Several snapshots without any log are suspicious: a server has several snapshots only if it
 * has logged txns between them, or has received the last snapshot from a leader. */
static enum log_pair_state judge_without_number(const struct version_list *snapshots,
                                                size_t log_count)
{
    return log_count == 0 && snapshots->count > 1 ? LOG_PAIR_DOUBTFUL : LOG_PAIR_NEW;
}

int log_pair_read(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                  const struct version_list *snapshots, struct log_pair *out)
{
    struct log_pair pair = { .state = LOG_PAIR_GOOD };
    size_t log_count = 0;
    int64_t id = 0;
    int expected_rc = read_expected(fs, snapshot_dir, &pair.id, &pair.expected_dir);
    int id_rc = number_file_read(fs, log_dir, id_name, &id);
    int rc = count_logs(fs, log_dir, &log_count);
    rc = rc == -ENOENT ? 0 : rc;
    if (rc == 0 && expected_rc != 0 && expected_rc != -ENOENT) {
        rc = expected_rc;
    }
    if (rc == 0 && id_rc != 0 && id_rc != -ENOENT) {
        rc = id_rc;
    }
    if (rc != 0) {
        log_pair_fini(&pair);
        return rc;
    }
    if (expected_rc == -ENOENT) {
        pair.id = id;
        pair.state = judge_without_number(snapshots, log_count);
    } else if (id_rc == -ENOENT) {
        pair.state = judge_without_id(fs, log_dir, pair.expected_dir, log_count);
    } else if (id != pair.id) {
        pair.state = LOG_PAIR_FOREIGN;
    }
    *out = pair;
    return 0;
}

void log_pair_fini(struct log_pair *pair)
{
    free(pair->expected_dir);
    pair->expected_dir = NULL;
}

int log_pair_write(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                   const struct log_pair *pair)
{
    bool is_known = pair->expected_dir && strcmp(pair->expected_dir, log_dir) == 0;
    if (pair->state == LOG_PAIR_GOOD && is_known) {
        return 0;
    }
    int64_t id = pair->id > 0 ? pair->id : clock_wall_ms();
    /* Write the log's id first, because once expectedLog exists, a server refuses to start without
     * the log that it names. */
    int rc = number_file_write(fs, log_dir, id_name, id);
    if (rc == 0) {
        char *text = xasprintf("%" PRId64 " %s", id, log_dir);
        rc = fs_replace_file(fs, snapshot_dir, expected_name, text, strlen(text));
        free(text);
    }
    return rc;
}

int log_pair_begin(const struct fsops *fs, const char *snapshot_dir, const char *log_dir)
{
    struct log_pair pair = { .state = LOG_PAIR_NEW };
    int rc = read_expected(fs, snapshot_dir, &pair.id, &pair.expected_dir);
    if (rc == -ENOENT) {
        rc = log_pair_write(fs, snapshot_dir, log_dir, &pair);
    }
    log_pair_fini(&pair);
    return rc;
}
