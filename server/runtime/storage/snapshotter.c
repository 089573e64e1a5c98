/* SPDX-License-Identifier: Apache-2.0 */
#include "server/runtime/storage/snapshotter.h"

#include "common/clock.h"

enum {
    /* A slice each SLICE_MS is 32 MiB a second: who writes needs the disk and the processors as well. Without
     * the pause the slowest hundredth of the writes takes four times as long. */
    SLICE_BYTES = 128 * 1024,
    SLICE_MS = 4,
    /* There is no pause if the log grows faster than this allows: the next start reads both. */
    BYTES_PER_LOG_BYTE = 4,
    /* Bounds the memory that a slow disk can cost. */
    BACKLOG_BYTES_MAX = 8 * 1024 * 1024,
};

void snapshotter_init(struct snapshotter *s, struct peer *peer, struct snap_thread *thread)
{
    *s = (struct snapshotter){ .peer = peer, .thread = thread };
}

void snapshotter_begin(struct snapshotter *s, bool is_awaited)
{
    if (s->is_writing) {
        return;
    }
    s->is_walking = true;
    s->is_writing = true;
    s->is_awaited = is_awaited;
    s->bytes = 0;
    s->due_ms = 0;
    s->serial++;
    s->began_ms = clock_now_ms();
    struct buf sessions = BUF_EMPTY;
    peer_encode_sessions(s->peer, &sessions);
    tree_image_begin(&s->image, s->peer->tree);
    s->zxid = s->image.zxid;
    snap_thread_begin(s->thread, s->image.zxid, s->image.digest);
    snap_thread_set_database_id(s->thread, s->peer->tree->database_id);
    snap_thread_write(s->thread, &sessions);
    buf_fini(&sessions);
}

bool snapshotter_turn(struct snapshotter *s, int64_t now_ms, int64_t log_bytes)
{
    bool is_late = s->is_awaited || s->bytes < log_bytes * BYTES_PER_LOG_BYTE;
    if (!s->is_walking || (now_ms < s->due_ms && !is_late)) {
        return false;
    }
    s->due_ms = now_ms + SLICE_MS;
    if (snap_thread_backlog_bytes(s->thread) > BACKLOG_BYTES_MAX) {
        return false;
    }
    bool done = tree_image_step(&s->image, SLICE_BYTES);
    s->bytes += (int64_t)buf_readable(&s->image.out);
    snap_thread_write(s->thread, &s->image.out);
    if (done) {
        snap_thread_finish(s->thread);
        tree_image_end(&s->image);
        s->is_walking = false;
    }
    return !done && is_late;
}

bool snapshotter_ended(struct snapshotter *s, int64_t serial, bool written)
{
    if (!s->is_writing || serial != s->serial) {
        return false;
    }
    if (s->is_walking) { /* the disk refused it half-way */
        tree_image_end(&s->image);
        s->is_walking = false;
    }
    s->is_writing = false;
    if (written) {
        int64_t now_ms = clock_now_ms();
        summary_add(&s->stats.times_ms, now_ms - s->began_ms, now_ms);
        s->stats.last_zxid = s->zxid;
        s->stats.last_wall_ms = clock_wall_ms();
    }
    return true;
}

void snapshotter_abandon(struct snapshotter *s)
{
    if (s->is_walking) {
        tree_image_end(&s->image);
        snap_thread_abort(s->thread);
        s->is_walking = false;
    }
    s->is_writing = false;
}
