/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>

#include "tests/sim/node_parts.h"
#include "tests/sim/operator.h"
#include "tests/sim/world.h"

enum { PAUSE_US = 1000000, LOOK_US = 100000, PATIENCE = 20 };

/* ---- images -------------------------------------------------------------------------------------- */

/* While the server goes on. */
static void image_event(struct world *w, const struct event *ev)
{
    struct operator* o = & w->operator;
    struct node *n = &w->nodes[world_below(w, w->plan.server_count)];
    (void)ev;
    if (!w->is_hostile) {
        return;
    }
    /* A disk without a database is DISK_EMPTY, which has stricter preconditions. */
    if (!n->is_blank && (!o->image || world_chance(w, 2))) {
        if (o->image) {
            fake_fs_free(o->image);
        }
        o->image = fake_fs_image(n->fs, prng_next(&w->rng));
        o->image_members = n->ensemble.last_seen->version;
        world_note(w, n->index, "image taken", n->durable_zxid, 0);
    }
    world_plan_event(w, world_below(w, 2 * PAUSE_US), NOBODY, image_event);
}

/* ---- another disk -------------------------------------------------------------------------------- */

static struct fake_fs *new_disk(const struct world *w, enum disk_change change)
{
    struct fake_fs *fs = fake_fs_new();
    fake_fs_make_dir(fs, "/d");
    bool is_said = !w->plan.needs_marker;
    if (change == DISK_EMPTY && is_said) {
        fake_fs_put(fs, "/d/join", "", 0);
    } else if (change == DISK_FORGOTTEN && !is_said) {
        fake_fs_put(fs, "/d/initialize", "", 0);
    }
    return fs;
}

static void swap_disks(struct node *a, struct node *b)
{
    struct fake_fs *fs = a->fs;
    int64_t durable_zxid = a->durable_zxid;
    bool is_blank = a->is_blank;
    a->fs = b->fs;
    a->durable_zxid = b->durable_zxid;
    a->is_blank = b->is_blank;
    b->fs = fs;
    b->durable_zxid = durable_zxid;
    b->is_blank = is_blank;
}

static void change_disk(struct world *w, struct node *n)
{
    struct operator* o = & w->operator;
    world_note(w, n->index, "another disk", o->change, o->other);
    world_saw(w, (enum sight)(SEEN_DISK_EMPTY + (int)o->change));
    n->has_other_disk = true;
    if (o->change == DISK_SWAPPED) {
        w->nodes[o->other].has_other_disk = true;
        swap_disks(n, &w->nodes[o->other]);
        return;
    }
    fake_fs_free(n->fs);
    n->fs = o->change == DISK_OLD ? o->image : new_disk(w, o->change);
    o->image = o->change == DISK_OLD ? NULL : o->image;
    n->durable_zxid = 0;
    n->is_blank = o->change == DISK_EMPTY;
}

static bool can_go_on_without(const struct world *w)
{
    const struct operator* o = & w->operator;
    if (o->change == DISK_SWAPPED) {
        return truth_can_swap(w, &w->nodes[o->server], &w->nodes[o->other]);
    }
    if (o->change == DISK_OLD) {
        return truth_can_go_back(w, &w->nodes[o->server], o->newest_zxid, o->image_members);
    }
    return truth_can_spare(w, &w->nodes[o->server], o->change == DISK_FORGOTTEN);
}

static void give_back(struct world *w, int32_t server)
{
    if (server != NOBODY) {
        w->nodes[server].is_held_back = false;
        node_restart_later(w, &w->nodes[server]);
    }
}

static void disk_event(struct world *w, const struct event *ev);

/* The server is down; its old links are gone before its disk is. */
static void look_event(struct world *w, const struct event *ev)
{
    struct operator* o = & w->operator;
    struct node *n = &w->nodes[o->server];
    (void)ev;
    if (!w->is_hostile) {
        return; /* all was healed meanwhile */
    }
    if (o->is_restoring || !n->is_held_back) { /* all servers have got new disks at once */
        world_plan_event(w, PAUSE_US, NOBODY, disk_event);
        return;
    }
    bool is_possible = can_go_on_without(w);
    if (!is_possible && --o->patience > 0) {
        world_plan_event(w, LOOK_US, NOBODY, look_event);
        return;
    }
    if (is_possible) {
        change_disk(w, n);
    }
    give_back(w, o->server);
    give_back(w, o->other);
    world_plan_event(w, world_below(w, 2 * PAUSE_US), NOBODY, disk_event);
}

static void take(struct world *w, int32_t server)
{
    struct node *n = &w->nodes[server];
    if (world_chance(w, 2)) {
        node_kill(w, n);
    } else {
        node_crash(w, n);
    }
    n->is_held_back = true;
}

static void disk_event(struct world *w, const struct event *ev)
{
    struct operator* o = & w->operator;
    (void)ev;
    if (!w->is_hostile) {
        return;
    }
    int64_t change = world_below(w, DISK_CHANGES);
    int64_t server = world_below(w, w->plan.server_count);
    int64_t other = world_below(w, w->plan.server_count);
    bool is_two = change == DISK_SWAPPED && other != server;
    if ((change == DISK_OLD && !o->image) || (change == DISK_SWAPPED && !is_two) ||
        o->is_restoring || w->nodes[server].is_held_back) {
        world_plan_event(w, LOOK_US, NOBODY, disk_event);
        return;
    }
    o->change = (enum disk_change)change;
    o->server = (int32_t)server;
    o->other = is_two ? (int32_t)other : NOBODY;
    o->patience = PATIENCE;
    take(w, o->server);
    o->newest_zxid = truth_newest(&w->truth);
    if (is_two) {
        take(w, o->other);
    }
    world_plan_event(w, LOOK_US + world_below(w, PAUSE_US), NOBODY, look_event);
}

void operator_init_disks(struct world *w)
{
    world_plan_event(w, world_below(w, PAUSE_US), NOBODY, image_event);
    world_plan_event(w, PAUSE_US + world_below(w, PAUSE_US), NOBODY, disk_event);
}
