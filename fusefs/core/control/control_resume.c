/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/control/control_resume.h"

#include <errno.h>

#include "fusefs/core/control/control_create.h"
#include "fusefs/core/control/control_deferred.h"
#include "fusefs/core/control/control_file.h"
#include "fusefs/core/control/control_gone.h"
#include "fusefs/core/control/control_made.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"

enum made_stage control_resume_stage(const struct handle *h)
{
    if (h->inode->kind != INODE_CONTROL_MADE || h->writer.sticky_error) {
        return MADE_NONE;
    }
    const struct control_deferred *u = control_deferred_find(h);
    if (!u || u->handle != h) {
        return h->value ? MADE_HELD : MADE_NONE;
    }
    return u->is_shown ? MADE_SHOWN : u->is_sent ? MADE_SENT : MADE_UNSENT;
}

void control_resume_build(struct handle *h, enum made_stage stage, bool is_released)
{
    enum inode_kind kind = h->inode->kind;
    h->ops = kind == INODE_CONTROL_MADE ? &control_made_ops : control_file_ops(kind);
    if (stage == MADE_SHOWN || (stage == MADE_HELD && !is_released)) {
        h->node->made.holders++;
    }
}

void control_resume_forsake(struct core *core, struct inode *maker, const char *name)
{
    enum inode_kind kind = maker->kind;
    if (kind == INODE_CONTROL_EPHEMERAL || kind == INODE_CONTROL_SERVICE ||
        kind == INODE_CONTROL_EPHEMERAL_SEQUENTIAL) {
        control_forsake(core, inode_owner(maker), name, control_is_sequential(kind));
    }
}

void control_resume(struct handle *h, enum made_stage stage, bool is_released)
{
    struct inode *maker = h->inode->parent;
    /* A second create of a service replaces the first. That of a sequential znode would add another. */
    bool can_send =
        stage == MADE_UNSENT || (stage == MADE_SENT && !control_is_sequential(maker->kind));
    if (can_send && !is_released) {
        control_deferred_add(h, &(struct request){ .id = 0 });
    } else if (stage == MADE_UNSENT || stage == MADE_SENT) {
        h->writer.sticky_error = EIO;
        control_resume_forsake(h->core, maker, inode_name(h->inode));
    } else if (stage == MADE_SHOWN && is_released) {
        control_made_release(h);
    }
}
