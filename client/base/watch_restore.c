/* SPDX-License-Identifier: Apache-2.0 */
#include "client/base/watch_restore.h"

#include <stdlib.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

#include "common/assert.h"
#include "common/proto/client_frames.h"
#include "common/proto/opcode.h"
#include "common/proto/zk_err.h"
#include "common/xalloc.h"

/* A setWatches request has three lists of paths, for data, exist and child watches. */
enum { KINDS = 3 };

/* The size of a request without paths: the length prefix, xid, type, zxid and three counts. */
enum { EMPTY_PACKET_BYTES = 32 };

struct packet {
    struct list link;
    struct buf frame;
};

void watch_restore_init(struct watch_restore *r, const struct watch_restore_limits *limits)
{
    zk_assert(limits->window > 0);
    *r = (struct watch_restore){ .limits = *limits };
    list_init(&r->unsent);
    list_init(&r->in_flight);
}

static void packet_free(struct list *link)
{
    struct packet *packet = list_entry(link, struct packet, link);
    buf_fini(&packet->frame);
    free(packet);
}

void watch_restore_reset(struct watch_restore *r)
{
    list_move_all(&r->in_flight, &r->unsent);
    r->in_flight_count = 0;
    for (struct list *l = list_pop_front(&r->unsent); l; l = list_pop_front(&r->unsent)) {
        packet_free(l);
    }
}

/* Moves as many paths as fit in one request from the front of `left` to `taken`. Returns false if
 * no paths were left. */
static bool take_paths(struct String_vector left[KINDS], size_t bytes_max,
                       struct String_vector taken[KINDS])
{
    size_t bytes = EMPTY_PACKET_BYTES;
    bool is_full = false;
    for (int kind = 0; kind < KINDS; kind++) {
        taken[kind] = (struct String_vector){ .data = left[kind].data };
        while (left[kind].count > 0 && !is_full) {
            size_t path_bytes = sizeof(int32_t) + strlen(left[kind].data[0]);
            is_full = bytes > EMPTY_PACKET_BYTES && bytes + path_bytes > bytes_max;
            if (!is_full) {
                bytes += path_bytes;
                taken[kind].count++;
                left[kind].count--;
                left[kind].data++;
            }
        }
    }
    return bytes > EMPTY_PACKET_BYTES;
}

static void add_packet(struct watch_restore *r, int64_t zxid,
                       const struct String_vector paths[KINDS])
{
    struct packet *packet = xcalloc(1, sizeof(*packet));
    struct buf *frame = &packet->frame;
    size_t begin = client_frame_begin(frame, WATCH_RESTORE_XID, OP_SET_WATCHES);
    put_long(frame, zxid);
    for (int kind = 0; kind < KINDS; kind++) {
        put_int(frame, paths[kind].count);
        for (int32_t i = 0; i < paths[kind].count; i++) {
            put_slice(frame, slice_of_str(paths[kind].data[i]));
        }
    }
    client_frame_end(frame, begin);
    list_push_back(&r->unsent, &packet->link);
}

void watch_restore_begin(struct watch_restore *r, struct SetWatches *watches)
{
    zk_assert(watch_restore_is_done(r));
    struct String_vector left[KINDS] = { watches->dataWatches, watches->existWatches,
                                         watches->childWatches };
    struct String_vector taken[KINDS];
    take_paths(left, r->limits.packet_bytes, taken);
    watches->dataWatches = taken[0];
    watches->existWatches = taken[1];
    watches->childWatches = taken[2];
    do {
        add_packet(r, watches->relativeZxid, taken);
    } while (take_paths(left, r->limits.packet_bytes, taken));
    r->window = r->limits.window;
    watch_restore_note_sent(r);
}

const struct buf *watch_restore_peek(const struct watch_restore *r)
{
    if (list_is_empty(&r->unsent) || r->in_flight_count >= r->window) {
        return NULL;
    }
    return &list_entry(r->unsent.next, struct packet, link)->frame;
}

void watch_restore_note_sent(struct watch_restore *r)
{
    list_push_back(&r->in_flight, list_take_front(&r->unsent));
    r->in_flight_count++;
}

bool watch_restore_on_reply(struct watch_restore *r, int32_t err)
{
    struct list *link = list_pop_front(&r->in_flight);
    if (!link) {
        return false; /* no request was waiting for this reply */
    }
    r->in_flight_count--;
    if (err != ZK_OK) {
        list_push_back(&r->unsent, link);
        r->window = (r->window + 1) / 2;
        return err == ZK_THROTTLED_OP;
    }
    packet_free(link);
    if (r->window < r->limits.window) {
        r->window++;
    }
    return true;
}
