/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One server after another loses its disk or the end of its log, at any time and without any care.
 * The next one is hit only when the last has had a leader again. All guarantees must hold (D9).
 */
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "server/store/doubt.h"
#include "server/store/version_dir.h"
#include "tests/sim/node_parts.h"
#include "tests/sim/operator.h"
#include "tests/sim/world.h"

enum { SECTOR_BYTES = 512, PAUSE_US = 1000000, AWAY_US_MAX = 4000000 };

enum damage { FLIP_BYTE, ZERO_SECTOR, ZERO_END, CUT_FILE, REMOVE_FILE, DAMAGES };

static const char data_dir[] = "/d/version-2";

/* Returns a copy of the file, which the caller frees, or NULL if there is no such file. */
static uint8_t *copy_file(struct node *n, const char *path, size_t *len)
{
    const uint8_t *bytes = fake_fs_get(n->fs, path, len);
    return bytes ? memcpy(xmalloc(*len + 1), bytes, *len) : NULL;
}

/* A power cut that takes the newest mark would be a second fault, so the kernel has written it. */
static void write_mark_back(struct node *n)
{
    static const char path[] = "/d/version-2/" DOUBT_MARK_NAME;
    size_t len;
    uint8_t *bytes = copy_file(n, path, &len);
    if (bytes) {
        fake_fs_put(n->fs, path, bytes, len);
    }
    free(bytes);
}

static void spoil(struct world *w, struct node *n, const char *path)
{
    enum damage damage = (enum damage)world_below(w, DAMAGES);
    size_t len = 0;
    uint8_t *bytes = copy_file(n, path, &len);
    size_t end = len;
    while (end > 0 && bytes[end - 1] == 0) {
        end--;
    }
    size_t at = end > 0 ? (size_t)world_below(w, (int64_t)end) : 0;
    world_note(w, n->index, "damaged", damage, (int64_t)at);
    if (damage == FLIP_BYTE && end > 0) {
        bytes[world_chance(w, 2) ? at : end - 1] ^= 0x55;
    } else if (damage == ZERO_SECTOR) {
        at -= at % SECTOR_BYTES;
        memset(bytes + at, 0, len - at < SECTOR_BYTES ? len - at : SECTOR_BYTES);
    } else if (damage == ZERO_END) {
        memset(bytes + at, 0, len - at);
    } else if (damage == CUT_FILE) {
        len = at;
    }
    fake_fs_put(n->fs, path, bytes, len);
    if (damage == REMOVE_FILE) {
        fake_fs_remove(n->fs, path);
    }
    free(bytes);
}

void operator_damage_log(struct world *w, struct node *n)
{
    struct version_list logs;
    fake_fs_fail_at(n->fs, 0, 0);
    write_mark_back(n);
    if (version_list_read(fake_fs_ops(n->fs), data_dir, VERSION_LOG, &logs) != 0) {
        return;
    }
    if (logs.count > 0) {
        char *path = fs_join(data_dir, logs.files[logs.count - 1].name);
        world_saw(w, SEEN_LOG_DAMAGED);
        spoil(w, n, path);
        free(path);
    }
    version_list_fini(&logs);
}

static void hit(struct world *w, struct node *n)
{
    node_kill(w, n);
    n->is_damaged = true;
    n->has_other_disk = true;
    if (world_chance(w, 4)) {
        world_saw(w, SEEN_DISK_WIPED);
        operator_empty_disk(w, n);
    } else {
        operator_damage_log(w, n);
    }
    node_restart_later(w, n);
}

/* The leader may hold the last copy of a write, so it is worth taking away. */
static void stop_leader(struct world *w)
{
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        struct node *n = &w->nodes[i];
        if (n->is_up && n->peer->is_leader) {
            node_kill(w, n);
            node_start_after(w, n, world_below(w, AWAY_US_MAX));
        }
    }
}

static void damage_event(struct world *w, const struct event *ev)
{
    (void)ev;
    if (!w->is_hostile) {
        return;
    }
    struct node *n = &w->nodes[world_below(w, w->plan.server_count)];
    bool is_single_fault = n->is_up;
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        is_single_fault &= w->nodes[i].has_joined && !w->nodes[i].is_damaged;
    }
    if (is_single_fault) {
        hit(w, n);
    }
    if (is_single_fault && world_chance(w, 2)) {
        stop_leader(w);
    }
    world_plan_event(w, world_below(w, PAUSE_US), NOBODY, damage_event);
}

void operator_init_damage(struct world *w)
{
    world_plan_event(w, PAUSE_US, NOBODY, damage_event);
}
