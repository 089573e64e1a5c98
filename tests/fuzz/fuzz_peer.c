/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Any bytes as the conversation of two clients with the core. The input is a list of steps: one byte says
 * who does what, two bytes how long the frame is, then the frame. The core must keep its invariants (its
 * own assertions), the digest of every txn must be that of the tree after it, and the image of a snapshot must
 * have the nodes that were there when it was begun.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "server/core/outbox.h"
#include "server/core/peer.h"
#include "server/tree/image.h"
#include "tests/lib/ensembles.h"

enum { CLIENTS = 2 };

struct world {
    struct data_tree *tree;
    struct peer *peer;
    struct outbox outbox;
    struct client *clients[CLIENTS];
    int64_t now_ms;
    struct tree_image image; /* while image_nodes is not 0 */
    int64_t image_nodes;
};

static void step(struct world *w, struct peer_event ev)
{
    ev.now_ms = w->now_ms;
    ev.wall_ms = w->now_ms;
    peer_step(w->peer, &ev);
}

static void send_frame(struct world *w, struct client *c, const uint8_t *data, size_t len)
{
    struct peer_event ev = { .type = PEER_CLIENT_FRAME };
    ev.frame.client = c;
    ev.frame.bytes = (struct slice){ data, (int32_t)len };
    step(w, ev);
}

static void sync_log(struct world *w)
{
    struct peer_event ev = { .type = PEER_LOG_SYNCED };
    ev.zxid = w->peer->zab.history.logged_zxid;
    buf_reset(&w->outbox.log_batch);
    step(w, ev);
}

static struct client *reopen(struct world *w, struct client *c)
{
    if (c) {
        step(w, (struct peer_event){ .type = PEER_CLIENT_CLOSED, .client = c });
    }
    return peer_client_open(w->peer, NULL, "127.0.0.1");
}

/* A session of its own, so that most inputs get past the handshake. */
static void connect_client(struct world *w, struct client *c)
{
    struct connect_request r = { 0, 0, 10000, 0, SLICE_NULL };
    struct buf frame = BUF_EMPTY;
    connect_request_encode(&frame, &r);
    send_frame(w, c, frame.data, frame.len);
    buf_fini(&frame);
}

/* It has proved to be who the data says; an empty name is the super user's. */
static void prove(struct world *w, struct client *c, const uint8_t *data, size_t len)
{
    struct buf ids = BUF_EMPTY;
    const struct id id = { slice_of_str(len ? "digest" : "super"), { data, (int32_t)len } };
    id_encode(&ids, &id);
    if (c->state != CLIENT_CLOSING) {
        step(w, (struct peer_event){ .type = PEER_CLIENT_AUTH,
                                     .auth = { c, -4, true, { 1, { ids.data, (int32_t)ids.len } } } });
    }
    buf_fini(&ids);
}

static void begin_image(struct world *w)
{
    if (w->image_nodes == 0) {
        w->image_nodes = data_tree_count(w->tree);
        tree_image_begin(&w->image, w->tree);
    }
}

/* A bit of it after each step, or all that is left. */
static void continue_image(struct world *w, size_t max_bytes)
{
    if (w->image_nodes != 0 && tree_image_step(&w->image, max_bytes)) {
        if (w->image.node_count != w->image_nodes) {
            abort();
        }
        tree_image_end(&w->image);
        w->image_nodes = 0;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct data_tree_config tree_config = { .hash_seed = 1, .extended_types = true };
    struct peer_config config = {
        .ensemble = ensemble_alone(), .sid = 1, .start_ms = 1, .seed = 1, .tick_time_ms = 2000, .min_session_timeout_ms = 4000,
        .max_session_timeout_ms = 40000, .snap_count = 100, .jute_maxbuffer = 0xfffff,
        .with_digest = true, .enforce_quota = true, .reaper = { 1000, 10000, 5000 },
    };
    struct zab_start start = { .last_zxid = 0 };
    struct world w = { .now_ms = 1000 };
    w.tree = data_tree_new(&tree_config);
    outbox_init(&w.outbox);
    config.act = outbox_take;
    config.act_arg = &w.outbox;
    w.peer = peer_new(&config, w.tree, w.now_ms);
    peer_start(w.peer, &start);
    for (int i = 0; i < CLIENTS; i++) {
        w.clients[i] = reopen(&w, NULL);
    }
    connect_client(&w, w.clients[0]);
    sync_log(&w);
    while (size >= 3) {
        uint8_t what = data[0];
        size_t len = (size_t)data[1] << 8 | data[2];
        data += 3;
        size -= 3;
        len = len > size ? size : len;
        struct client **c = &w.clients[what % CLIENTS];
        switch (what >> 4) {
        case 0:
            sync_log(&w);
            break;
        case 1:
            w.now_ms += (int64_t)len * 16;
            step(&w, (struct peer_event){ .type = PEER_TICK });
            len = 0;
            break;
        case 2:
            *c = reopen(&w, *c);
            connect_client(&w, *c);
            break;
        case 13:
            prove(&w, *c, data, len);
            break;
        case 14:
            begin_image(&w);
            len = 0;
            break;
        case 15:
            step(&w, (struct peer_event){ .type = PEER_CLIENT_OVERSIZED, .oversized = { *c, 7 } });
            break;
        default:
            send_frame(&w, *c, data, len);
            break;
        }
        data += len;
        size -= len;
        buf_reset(&(*c)->out);
        continue_image(&w, 1);
    }
    sync_log(&w);
    continue_image(&w, SIZE_MAX / 2);
    if (w.peer->stats.digest_mismatches != 0) {
        abort();
    }
    for (int i = 0; i < CLIENTS; i++) {
        step(&w, (struct peer_event){ .type = PEER_CLIENT_CLOSED, .client = w.clients[i] });
    }
    peer_free(w.peer);
    outbox_fini(&w.outbox);
    data_tree_free(w.tree);
    return 0;
}
