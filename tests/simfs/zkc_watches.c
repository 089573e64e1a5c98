/* SPDX-License-Identifier: Apache-2.0 */
/* Restores watches with the client's own watch_restore.h. The limits are so small that a few watches exceed them. */
#include <stdio.h>
#include <stdlib.h>

#include "common/proto/client_frames.h"
#include "common/proto/records.h"
#include "common/xalloc.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/zkc_parts.h"

/* One or two paths fit in a packet. */
static const struct watch_restore_limits limits = { .packet_bytes = 48, .window = 2 };

enum { THROTTLED_ONE_IN = 8 };

struct packet {
    struct zkc *z;
    uint64_t line;
    struct buf frame;
    int err;
};

static bool is_on_line(const struct packet *p)
{
    return p->line == p->z->line && !p->z->is_stopping;
}

static void packet_free(struct packet *p)
{
    buf_fini(&p->frame);
    free(p);
}

static void send_window(struct zkc *z);

static void send_parked(struct zkc *z)
{
    while (!list_is_empty(&z->parked)) {
        line_send(z, list_entry(list_take_front(&z->parked), struct call, link));
    }
}

static void on_reply(void *arg)
{
    struct packet *p = arg;
    struct zkc *z = p->z;
    if (is_on_line(p)) {
        if (!watch_restore_on_reply(&z->restore, p->err)) {
            timeline_fail("the client gives up restoring its watches");
        }
        send_window(z);
        if (watch_restore_is_done(&z->restore)) {
            z->resumed_us = timeline_now_us();
            send_parked(z);
        }
    }
    packet_free(p);
}

static void deliver_reply(void *arg)
{
    struct packet *p = arg;
    if (is_on_line(p)) {
        runner_do(&p->z->io, on_reply, p);
    } else {
        packet_free(p);
    }
}

static void serve_paths(struct zkc *z, struct vec paths, int kind, int64_t zxid)
{
    struct wire w;
    wire_init_vec(&w, paths);
    for (int32_t i = 0; i < paths.count; i++) {
        char path[ENSEMBLE_PATH_BYTES];
        struct slice text = wire_slice(&w);
        snprintf(path, sizeof(path), "%.*s", (int)slice_size(text), (const char *)text.data);
        server_watch_again(z, path, kind, zxid);
    }
}

static void serve(struct packet *p)
{
    struct wire w;
    struct request_header header;
    struct set_watches request;
    wire_init(&w, buf_head(&p->frame), buf_readable(&p->frame));
    wire_int(&w);
    if (!request_header_decode(&w, &header) || !set_watches_decode(&w, &request)) {
        timeline_fail("a setWatches request is malformed");
    }
    int count = request.data.count + request.exist.count + request.child.count;
    if (count > 1 && buf_readable(&p->frame) > limits.packet_bytes) {
        timeline_fail("a setWatches request has %zu bytes", buf_readable(&p->frame));
    }
    timeline_note("ensemble  restores %d watches: %d", count, p->err);
    if (p->err == ZOK) {
        serve_paths(p->z, request.data, WATCH_DATA, request.relative_zxid);
        serve_paths(p->z, request.exist, WATCH_BIRTH, request.relative_zxid);
        serve_paths(p->z, request.child, WATCH_KIDS, request.relative_zxid);
    }
}

static void arrive(void *arg)
{
    struct packet *p = arg;
    if (!is_on_line(p)) {
        packet_free(p);
        return;
    }
    p->err = chance_one_in(THROTTLED_ONE_IN) ? ZTHROTTLEDOP : ZOK;
    serve(p);
    timeline_after(line_way_us(&p->z->down_us), deliver_reply, p);
}

static void send_frame(struct zkc *z, const struct buf *frame)
{
    struct packet *p = xcalloc(1, sizeof(*p));
    *p = (struct packet){ .z = z, .line = z->line, .frame = BUF_EMPTY };
    buf_append(&p->frame, buf_head(frame), buf_readable(frame));
    timeline_after(line_way_us(&z->up_us), arrive, p);
}

static void send_window(struct zkc *z)
{
    for (const struct buf *frame; (frame = watch_restore_peek(&z->restore)) != NULL;) {
        send_frame(z, frame);
        watch_restore_note_sent(&z->restore);
    }
}

static void add_path(struct String_vector *paths, const char *path)
{
    paths->data = xrealloc(paths->data, (size_t)(paths->count + 1) * sizeof(*paths->data));
    paths->data[paths->count++] = (char *)path;
}

static void collect(void *arg, const char *path, int kinds)
{
    struct SetWatches *all = arg;
    if (kinds & WATCH_DATA) {
        add_path(&all->dataWatches, path);
    }
    if (kinds & WATCH_BIRTH) {
        add_path(&all->existWatches, path);
    }
    if (kinds & WATCH_KIDS) {
        add_path(&all->childWatches, path);
    }
}

/* As libzookeeper encodes the request that it sends itself. */
static void send_first(struct zkc *z, const struct SetWatches *first)
{
    const struct String_vector *lists[] = { &first->dataWatches, &first->existWatches,
                                            &first->childWatches };
    struct buf frame = BUF_EMPTY;
    size_t begin = client_frame_begin(&frame, WATCH_RESTORE_XID, ZOO_SETWATCHES_OP);
    put_long(&frame, first->relativeZxid);
    for (size_t kind = 0; kind < sizeof(lists) / sizeof(lists[0]); kind++) {
        put_int(&frame, lists[kind]->count);
        for (int32_t i = 0; i < lists[kind]->count; i++) {
            put_slice(&frame, slice_of_str(lists[kind]->data[i]));
        }
    }
    client_frame_end(&frame, begin);
    send_frame(z, &frame);
    buf_fini(&frame);
}

void watches_init(struct zkc *z)
{
    watch_restore_init(&z->restore, &limits);
}

void watches_restore(struct zkc *z)
{
    struct SetWatches all = { .relativeZxid = z->last_zxid };
    watch_restore_reset(&z->restore);
    watcher_each(&z->own, collect, &all);
    if (all.dataWatches.count + all.existWatches.count + all.childWatches.count == 0) {
        send_parked(z);
        return;
    }
    struct SetWatches first = all;
    watch_restore_begin(&z->restore, &first);
    send_first(z, &first);
    send_window(z);
    free(all.dataWatches.data);
    free(all.existWatches.data);
    free(all.childWatches.data);
}
