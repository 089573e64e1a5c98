/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/operator.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "tests/lib/ensembles.h"
#include "tests/sim/node_parts.h"
#include "tests/sim/world.h"

enum { PAUSE_US_MAX = 1500000, HASTE_US = 20000, HASTY_ONE_IN = 3 };

static void shuffle(struct world *w, int32_t *order, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        order[i] = i;
    }
    for (int32_t i = count - 1; i > 0; i--) {
        int32_t other = (int32_t)world_below(w, i + 1);
        int32_t was = order[i];
        order[i] = order[other];
        order[other] = was;
    }
}

/* Those first in o->order vote, two at least; the others observe, or are none. */
static struct quorum_config *draw_members(struct world *w, const struct operator* o)
{
    struct buf text = BUF_EMPTY;
    int32_t voters = o->is_hasty ? 2 : 2 + (int32_t)world_below(w, w->plan.server_count - 1);
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        if (i < voters || (!o->is_hasty && world_chance(w, 3))) {
            int sid = o->order[i] + 1;
            buf_printf(&text, "server.%d=h%d:1:2%s\n", sid, sid, i < voters ? "" : ":observer");
        }
    }
    char *lines = buf_take_str(&text);
    struct quorum_config *c = config_of(lines);
    free(lines);
    return c;
}

/* Two servers that take their new file for the truth would go on alone, and so would the others (F1). */
static void decide(struct world *w, struct operator* o)
{
    quorum_config_unref(o->wanted);
    o->is_hasty = world_chance(w, HASTY_ONE_IN);
    o->next = 0;
    shuffle(w, o->order, w->plan.server_count);
    o->wanted = draw_members(w, o);
    if (o->is_hasty) {
        faults_split(w, 1u << o->order[0] | 1u << o->order[1]);
    } else {
        shuffle(w, o->order, w->plan.server_count);
    }
}

/* One that has never heard of the ensemble is not changed: its file is all that it knows. Nor is any as long as there is
 * none: they have to begin with the same file. */
static void edit(struct world *w, struct node *n)
{
    bool is_member = quorum_config_find(w->operator.wanted, n->sid) != NULL;
    bool is_new = n->ensemble.active->version == 0 && !n->is_blank;
    if (n->is_held_back || is_new || w->truth.committed_count == 0) {
        return;
    }
    world_note(w, n->index, "new file", is_member, 0);
    node_kill(w, n);
    if (is_member) {
        quorum_config_unref(n->file);
        n->file = quorum_config_ref(w->operator.wanted);
    }
    if (w->operator.is_hasty) {
        node_start_after(w, n, HASTE_US);
    } else if (is_member || world_chance(w, 2)) {
        node_restart_later(w, n);
    }
}

static void operator_event(struct world *w, const struct event *ev)
{
    struct operator* o = & w->operator;
    (void)ev;
    if (!w->is_hostile) {
        return;
    }
    if (!o->wanted || o->next == w->plan.server_count || (o->is_hasty && o->next == 2)) {
        decide(w, o);
    }
    edit(w, &w->nodes[o->order[o->next++]]);
    bool is_in_haste = o->is_hasty && o->next < 2;
    world_plan_event(w, is_in_haste ? HASTE_US : world_below(w, PAUSE_US_MAX), NOBODY,
                     operator_event);
}

static bool names_a_member(const struct world *w, const struct node *n)
{
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        int64_t sid = w->nodes[i].sid;
        if (sid != n->sid && quorum_config_find(n->file, sid) &&
            quorum_config_is_voter(w->truth.members, sid)) {
            return true;
        }
    }
    return false;
}

/* F9: with a member's disk, such a server takes its id for that member's new one, and waits for
 * the others to be renumbered too. */
static bool may_seem_renumbered(const struct world *w, const struct node *n)
{
    const struct quorum_config *members = w->truth.members;
    return !quorum_config_find(members, n->sid) && n->file->voter_count == members->voter_count;
}

void operator_mend_files(struct world *w)
{
    for (int32_t i = 0; i < w->plan.server_count; i++) {
        struct node *n = &w->nodes[i];
        if (n->has_other_disk && (!names_a_member(w, n) || may_seem_renumbered(w, n))) {
            world_note(w, i, "mended file", 0, 0);
            node_kill(w, n);
            quorum_config_unref(n->file);
            n->file = quorum_config_ref(w->truth.members);
        }
    }
}

void operator_init(struct world *w)
{
    if (w->plan.has_operator) {
        world_plan_event(w, PAUSE_US_MAX, NOBODY, operator_event);
    }
    if (w->plan.changes_disks) {
        operator_init_disks(w);
        operator_init_restore(w);
    }
    if (w->plan.story == STORY_EMPTIED) {
        operator_init_emptied(w);
    }
    if (w->plan.story == STORY_DAMAGED) {
        operator_init_damage(w);
    }
}

void operator_fini(struct world *w)
{
    struct operator* o = & w->operator;
    quorum_config_unref(o->wanted);
    if (o->image) {
        fake_fs_free(o->image);
    }
    if (o->backup) {
        fake_fs_free(o->backup);
    }
}
