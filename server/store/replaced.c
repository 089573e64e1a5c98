/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/replaced.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "server/core/zxid.h"
#include "server/store/number_file.h"
#include "server/store/txnlog.h"
#include "server/store/txnlog_reader.h"
#include "server/store/version_dir.h"
#include "server/store/volume.h"

enum { KEPT_MS = 7 * 24 * 3600 * 1000, KEPT_COUNT_MAX = 5 };

static const char module[] = "store";
static const char time_name[] = "replacedAt";

/* ---- directories ----------------------------------------------------------------------------- */

struct entry {
    char *name; /* owned */
    int64_t zxid;
};

struct search {
    const char *prefix;
    struct entry *entries; /* owned */
    size_t count;
};

static void take_name(void *arg, const char *name)
{
    struct search *s = arg;
    size_t len = strlen(s->prefix);
    if (strncmp(name, s->prefix, len) == 0) {
        s->entries = xrealloc(s->entries, (s->count + 1) * sizeof(*s->entries));
        s->entries[s->count++] =
            (struct entry){ xstrdup(name), (int64_t)strtoull(name + len, NULL, 16) };
    }
}

static int compare_entries(const void *a, const void *b)
{
    const struct entry *x = a;
    const struct entry *y = b;
    return (x->zxid > y->zxid) - (x->zxid < y->zxid);
}

/* The names in dir that begin with prefix. */
static int find_entries(const struct fsops *fs, const char *dir, const char *prefix,
                        struct search *out)
{
    *out = (struct search){ .prefix = prefix };
    int rc = fs->list_dir(fs->ctx, dir, take_name, out);
    if (out->count > 0) {
        qsort(out->entries, out->count, sizeof(*out->entries), compare_entries);
    }
    return rc;
}

static void search_fini(struct search *s)
{
    for (size_t i = 0; i < s->count; i++) {
        free(s->entries[i].name);
    }
    free(s->entries);
}

/* All that is in it. */
static int empty_dir(const struct fsops *fs, const char *dir)
{
    struct search all;
    int rc = find_entries(fs, dir, "", &all);
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        char *path = fs_join(dir, all.entries[i].name);
        rc = fs->unlink(fs->ctx, path);
        free(path);
    }
    search_fini(&all);
    return rc;
}

/* For what dir has up to zxid. One of an earlier try begins anew. 0 or -errno; the caller frees *out. */
static int replaced_new(const struct fsops *fs, const char *dir, int64_t zxid, char **out)
{
    char *suffix = xasprintf("replaced-%" PRIx64, (uint64_t)zxid);
    char *path = volume_aside_path(fs, dir, suffix);
    free(suffix);
    int rc = fs_make_dirs(fs, path);
    rc = rc != 0 ? rc : empty_dir(fs, path);
    rc = rc != 0 ? rc : number_file_write(fs, path, time_name, clock_wall_ms());
    if (rc != 0) {
        free(path);
        return rc;
    }
    log_info(module,
             "another history takes its place; what was here up to zxid=0x%" PRIx64
             " is kept for a week in %s",
             (uint64_t)zxid, path);
    *out = path;
    return 0;
}

/* ---- txns ------------------------------------------------------------------------------------ */

/* The rest of what the reader gives, as far as it can be read; *entry is the first. */
static int copy_txns(const struct fsops *fs, const char *dir, struct txnlog_reader *reader,
                     struct txnlog_entry *entry)
{
    const struct txnlog_options options = { .force_sync = true };
    struct txnlog *log = txnlog_new(fs, dir, &options, entry->zxid - 1);
    int rc = 0;
    do {
        rc = txnlog_append(log, entry->zxid, entry->data, entry->len);
        if (rc == 0 && txnlog_batch_is_full(log)) {
            rc = txnlog_commit(log);
        }
    } while (rc == 0 && txnlog_reader_next(reader, entry) == 1);
    rc = rc != 0 ? rc : txnlog_commit(log);
    txnlog_free(log);
    return rc;
}

int replaced_copy_txns(const struct fsops *fs, const char *log_dir, int64_t zxid,
                       size_t entry_bytes_max)
{
    struct txnlog_reader *reader;
    struct txnlog_entry entry;
    int rc = txnlog_reader_open(fs, log_dir, zxid, entry_bytes_max, &reader);
    if (rc != 0) {
        return rc;
    }
    if (txnlog_reader_next(reader, &entry) == 1) {
        char *dir = NULL;
        int64_t last = entry.zxid;
        /* Of a damaged log as far as it goes. */
        txnlog_find_last(fs, log_dir, entry_bytes_max, &last);
        rc = replaced_new(fs, log_dir, last, &dir);
        rc = rc != 0 ? rc : copy_txns(fs, dir, reader, &entry);
        free(dir);
    }
    txnlog_reader_close(reader);
    return rc;
}

/* ---- files ----------------------------------------------------------------------------------- */

/* Those of one kind but for that of keep_zxid, newest first. */
static int move_kind(const struct fsops *fs, const char *dir, enum version_kind kind,
                     int64_t keep_zxid, const char *to_dir)
{
    struct version_list list;
    int rc = version_list_read(fs, dir, kind, &list);
    if (rc != 0) {
        return rc;
    }
    for (size_t i = list.count; rc == 0 && i > 0; i--) {
        const struct version_file *file = &list.files[i - 1];
        if (file->zxid != keep_zxid) {
            char *from = fs_join(dir, file->name);
            char *to = fs_join(to_dir, file->name);
            rc = fs->rename(fs->ctx, from, to);
            free(from);
            free(to);
        }
    }
    version_list_fini(&list);
    rc = rc != 0 ? rc : fs->fsync_dir(fs->ctx, to_dir);
    return rc != 0 ? rc : fs->fsync_dir(fs->ctx, dir);
}

static int64_t newest_snapshot_but(const struct fsops *fs, const char *dir, int64_t zxid)
{
    struct version_list list;
    int64_t newest = 0;
    if (version_list_read(fs, dir, VERSION_SNAPSHOT, &list) == 0) {
        for (size_t i = 0; i < list.count; i++) {
            newest = list.files[i].zxid != zxid ? list.files[i].zxid : newest;
        }
        version_list_fini(&list);
    }
    return newest;
}

int replaced_move_files(const struct fsops *fs, const char *snapshot_dir, const char *log_dir,
                        int64_t zxid)
{
    int64_t logged = 0;
    txnlog_find_last(fs, log_dir, 0, &logged); /* of a damaged log, as far as it goes */
    int64_t saved = newest_snapshot_but(fs, snapshot_dir, zxid);
    int64_t last = logged > saved ? logged : saved;
    if (last == 0) {
        return 0;
    }
    char *to_dir = NULL;
    int rc = replaced_new(fs, log_dir, last, &to_dir);
    rc = rc != 0 ? rc : move_kind(fs, log_dir, VERSION_LOG, -1, to_dir);
    if (rc == 0 && strcmp(snapshot_dir, log_dir) != 0) {
        free(to_dir);
        to_dir = NULL;
        rc = replaced_new(fs, snapshot_dir, last, &to_dir);
    }
    rc = rc != 0 ? rc : move_kind(fs, snapshot_dir, VERSION_SNAPSHOT, zxid, to_dir);
    free(to_dir);
    return rc;
}

/* ---- the end --------------------------------------------------------------------------------- */

/* Whether it has had its time. One without a time was not finished. */
static bool is_old(const struct fsops *fs, const char *dir)
{
    int64_t since_ms;
    return number_file_read(fs, dir, time_name, &since_ms) != 0 ||
           clock_wall_ms() - since_ms > KEPT_MS;
}

static int purge_kept(const struct fsops *fs, const char *dir)
{
    char *stem = volume_aside_path(fs, dir, "replaced-");
    const char *slash = strrchr(stem, '/');
    char *parent = slash ? xasprintf("%.*s", (int)(slash - stem), stem) : xstrdup(".");
    const char *prefix = slash ? slash + 1 : stem;
    struct search found;
    int rc = find_entries(fs, parent, prefix, &found);
    for (size_t i = 0; rc == 0 && i < found.count; i++) {
        char *path = fs_join(parent, found.entries[i].name);
        if (i + KEPT_COUNT_MAX < found.count || is_old(fs, path)) {
            rc = empty_dir(fs, path);
            rc = rc != 0 ? rc : fs->unlink(fs->ctx, path);
        }
        free(path);
    }
    search_fini(&found);
    free(stem);
    free(parent);
    return rc == -ENOENT ? 0 : rc; /* somebody else is removing them */
}

int replaced_purge(const struct fsops *fs, const char *snapshot_dir, const char *log_dir)
{
    int rc = purge_kept(fs, snapshot_dir);
    return rc != 0 || strcmp(snapshot_dir, log_dir) == 0 ? rc : purge_kept(fs, log_dir);
}
