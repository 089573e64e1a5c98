/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>

#include "common/assert.h"
#include "server/core/identity.h"
#include "server/core/zxid.h"
#include "server/store/snapshot_tree.h"
#include "tests/sim/node_parts.h"
#include "tests/sim/operator.h"
#include "tests/sim/world.h"

enum { START_US_MAX = 300000 };

static const char data_dir[] = "/d/version-2";
static const char record_path[] = "/d/version-2/members";

static void replace_disk(struct world *w, struct node *n, struct fake_fs *fs)
{
    node_kill(w, n);
    fake_fs_free(n->fs);
    n->fs = fs;
    n->durable_zxid = 0;
    n->has_other_disk = true;
    if (!w->plan.is_reconfig_enabled) {
        quorum_config_unref(n->file);
        n->file = quorum_config_derive(w->truth.members, NULL, 0, false);
    }
    node_start_after(w, n, world_below(w, START_US_MAX));
}

/* ---- a host with a database of its own (ZAB-23) ---------------------------------------------- */

static struct fake_fs *disk_of_stranger(int64_t zxid, bool has_data)
{
    const struct data_tree_config config = { 0 };
    struct data_tree *tree = data_tree_new(&config);
    struct fake_fs *fs = fake_fs_new();
    if (has_data) {
        const struct persisted_stat stat = { .czxid = 1, .mzxid = 1, .pzxid = 1, .ctime_ms = 1 };
        bool ok = data_tree_load_node(tree, slice_of_str("/stranger"), SLICE_EMPTY, -1, &stat) &&
                  data_tree_load_done(tree, zxid);
        zk_assert(ok);
        tree->database_id = identity_assign(tree);
    }
    tree->last_zxid = zxid;
    fake_fs_make_dir(fs, "/d");
    fake_fs_make_dir(fs, data_dir);
    int rc = snapshot_write_tree(fake_fs_ops(fs), data_dir, tree, NULL, 0);
    zk_assert(rc == 0);
    data_tree_free(tree);
    return fs;
}

/* The leader, so that its replacement takes part in an election. NULL unless all servers know the database id, and a
 * quorum is left. */
static struct node *find_replaceable(struct world *w)
{
    struct node *leader = NULL;
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        struct node *n = &w->nodes[i];
        if (!identity_is_full(n->tree->database_id)) {
            return NULL;
        }
        leader = n->peer->is_leader ? n : leader;
    }
    return w->truth.members->voter_count >= 3 ? leader : NULL;
}

struct node *operator_add_stranger(struct world *w, bool has_data)
{
    struct node *n = find_replaceable(w);
    /* Users never delete /q. Without it the tree may become empty, and then rightly yields to a stranger's data. */
    if (n && has_data && !data_tree_find(n->tree, slice_of_str("/q"))) {
        return NULL;
    }
    if (n) {
        /* Standalone, or in an ensemble that has held more elections. */
        int64_t epoch = world_chance(w, 3) ? 0 : n->peer->zab.accepted_epoch + 3;
        world_note(w, n->index, "stranger", epoch, has_data);
        world_saw(w, has_data ? SEEN_STRANGER : SEEN_EMPTY_STRANGER);
        replace_disk(w, n, disk_of_stranger(zxid_make(epoch, 7), has_data));
    }
    return n;
}

void operator_rejoin_stranger(struct world *w, struct node *n)
{
    if (n->is_up && (n->peer->is_serving || !data_tree_find(n->tree, slice_of_str("/stranger")))) {
        sim_fail(w, "server %d serves with an unrelated database, or has lost it", n->index + 1);
    }
    struct fake_fs *fs = fake_fs_new();
    fake_fs_make_dir(fs, "/d");
    fake_fs_put(fs, "/d/join", "", 0);
    replace_disk(w, n, fs);
    n->is_blank = true;
}

/* ---- members changed by a server that does not maintain the record (F8) ---------------------- */

/* Written in the first epoch, and naming members that do not exist any more. */
static void plant_stale_record(struct node *n)
{
    struct buf text = BUF_EMPTY;
    int sid = (int)n->sid;
    buf_printf(&text,
               "server.%d=h%d:1:2\nserver.8=h8:1:2\nserver.9=h9:1:2\nversion=0\n#since=100000000\n"
               "#heeded=0\n#epoch=1\n#myid=%x\n",
               sid, sid, (unsigned)sid);
    int rc = fs_replace_file(fake_fs_ops(n->fs), data_dir, "members", text.data, text.len);
    zk_assert(rc == 0);
    buf_fini(&text);
}

bool operator_outdate_records(struct world *w)
{
    if (w->plan.is_reconfig_enabled || w->nodes[0].peer->zab.current_epoch < 2) {
        return false;
    }
    world_note(w, NOBODY, "stale records", 0, 0);
    world_saw(w, SEEN_STALE_RECORD);
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        struct node *n = &w->nodes[i];
        const struct fsops *fs = fake_fs_ops(n->fs);
        node_kill(w, n);
        quorum_config_unref(n->file);
        n->file = quorum_config_derive(w->truth.members, NULL, 0, false);
        if (world_chance(w, 2)) {
            plant_stale_record(n);
        } else {
            fs->unlink(fs->ctx, record_path);
        }
        node_start_after(w, n, world_below(w, START_US_MAX));
    }
    return true;
}
