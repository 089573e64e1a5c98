/* SPDX-License-Identifier: Apache-2.0 */
/* What must hold after each step of a daemon. The linker puts these checks around mount_step. */
#include <errno.h>
#include <string.h>

#include "common/log.h"
#include "fusefs/core/core.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/reply/precheck.h"
#include "fusefs/core/tree/inode.h"
#include "tests/simfs/timeline.h"

/* Each save that the step has dropped needs a cause at the default log level, and no failed call may lack one. */
static void check_causes(const struct mount_actions *actions, uint64_t saves_dropped)
{
    uint64_t explained = 0;
    for (size_t i = 0; i < actions->count; i++) {
        const struct action *action = &actions->all[i];
        if (action->kind != ACTION_LOG) {
            continue;
        }
        if (strstr(action->text, " cause=unknown ")) {
            timeline_fail("a failure has no cause: %s", action->text);
        }
        bool is_shown = action->number == LOG_WARN || action->number == LOG_ERROR;
        explained += is_shown && strstr(action->text, " cause=");
    }
    if (explained < saves_dropped) {
        timeline_fail("a save is dropped, and the log names no cause");
    }
}

/* Returns true if a program asks to write to a file that the mount knows to be deleted, and that no
 * program has open. The kernel then still has an outdated name for that file. */
static bool opens_deleted_file(const struct core *core, const struct mount_event *event)
{
    if (event->kind != MOUNT_ON_OP || event->op->kind != OP_OPEN || event->op->is_helper) {
        return false;
    }
    const struct inode *inode = inode_find(&core->cache.table, event->op->ino);
    return open_is_for_writing(&event->op->file) && inode && inode->dead && !inode_is_open(inode);
}

/* ESTALE makes the kernel look the name up again. It needs no server, so it must come at once. */
static void check_refusal(const struct mount_actions *actions)
{
    for (size_t i = 0; i < actions->count; i++) {
        if (actions->all[i].kind == ACTION_REPLY_ERR && actions->all[i].number == ESTALE) {
            return;
        }
    }
    timeline_fail("the open of a deleted file is not refused at once");
}

void __real_mount_step(struct core *core, const struct mount_event *event,
                       struct mount_actions *actions);
void __wrap_mount_step(struct core *core, const struct mount_event *event,
                       struct mount_actions *actions);

void __wrap_mount_step(struct core *core, const struct mount_event *event,
                       struct mount_actions *actions)
{
    uint64_t saves_dropped = core->stats.saves_dropped;
    bool must_refuse = opens_deleted_file(core, event);
    core->logs_calls = true; /* also without -v */
    __real_mount_step(core, event, actions);
    check_causes(actions, core->stats.saves_dropped - saves_dropped);
    if (must_refuse) {
        check_refusal(actions);
    }
    const char *broken = mount_find_broken_invariant(core);
    if (broken) {
        timeline_fail("broken invariant: %s", broken);
    }
}
