/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/reply/precheck.h"

#include <errno.h>

#include "fusefs/core/core.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/options/options.h"

int precheck_read(const struct core *core)
{
    bool needs_server = core->options->offline == FUSEFS_OFFLINE_ERROR;
    return needs_server && (core->session.is_offline || core->session.is_uncertain) ? EHOSTDOWN : 0;
}

int precheck_attributes(const struct core *core, const struct inode *inode)
{
    return inode_is_control(inode) || !inode->parent ? 0 : precheck_read(core);
}

int precheck_write(const struct core *core)
{
    return core->is_read_only || core->session.is_cached ? EROFS : precheck_read(core);
}

int precheck_open_write(const struct core *core)
{
    int err = precheck_write(core);
    if (err) {
        return err;
    }
    return core->session.is_offline ? EHOSTDOWN : core->session.is_read_only ? EROFS : 0;
}
