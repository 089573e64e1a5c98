/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/ledger.h"

#include <inttypes.h>
#include <string.h>

#include "fusefs/core/core.h"
#include "fusefs/core/notify/notification.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/runtime/runtime.h"
#include "tests/simfs/copies.h"
#include "tests/simfs/exemptions.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/vnode.h"
#include "tests/simfs/zkc_model.h"

/* Until what the kernel has forgotten has arrived, and the daemon has had its watches removed. */
enum { SETTLE_US = 6000000 };

static const struct inode_table *inodes_of(const struct machine *m)
{
    return &m->fs->core->cache.table;
}

static void check_lookups(struct machine *m)
{
    list_for_each (l, &inodes_of(m)->all) {
        const struct inode *inode = list_entry(l, struct inode, all);
        const struct vnode *v = vnode_find(m, inode->ino);
        uint64_t of_kernel = v ? v->nlookup : 0;
        if (inode->nlookup != of_kernel) {
            timeline_fail("machine %d counts %" PRIu64 " look-ups of %s, and its kernel %" PRIu64,
                          m->index, inode->nlookup, inode->path, of_kernel);
        }
    }
}

static void check_watch(void *arg, const char *path, int kinds)
{
    const struct machine *m = arg;
    if (inode_find_path(inodes_of(m), path)) {
        return;
    }
    if (strcmp(path, zkc_model_abandoned_path(m->zkc)) == 0) {
        exemption_use(EXEMPT_ABANDONED_WATCH);
    } else {
        timeline_fail("machine %d has left a watch of kinds %d on %s", m->index, kinds, path);
    }
}

/* Returns true if the inode's only event waits for the first save of a znode that is still marked as
 * unfinished, as it is after a failed save. A program can always be watching the root. */
static bool awaits_first_save(const struct inode *inode)
{
    const struct fs_notification *n = inode->events;
    return n && !n->next && n->type == NOTIFICATION_HELD && copies_is_unfinished(inode->path);
}

static void check_nothing_held(const struct machine *m)
{
    list_for_each (l, &inodes_of(m)->all) {
        const struct inode *inode = list_entry(l, struct inode, all);
        /* The table holds its root, and an event holds its inode. */
        unsigned own = !inode->parent || awaits_first_save(inode) ? 1 : 0;
        if (inode->refs > own || inode->dead || strchr(inode->path + 1, '/')) {
            timeline_fail("machine %d keeps %s with %u references, though nobody uses it", m->index,
                          inode->path, inode->refs);
        }
    }
}

static void check_when_settled(struct machine *m)
{
    fiber_pause(SETTLE_US);
    check_lookups(m);
    zkc_model_each_watch(m->fs->zkc, check_watch, m);
}

void ledger_check(struct machine *m)
{
    check_when_settled(m);
    vnode_drop_names(m->root);
    check_when_settled(m);
    check_nothing_held(m);
}
