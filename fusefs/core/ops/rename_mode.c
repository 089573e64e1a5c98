/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives the target of a rename the source's mode and owner without replacing its znode, on a mount
 * without the option posix. Other clients must see a change and no deletion, at which Solr turns
 * its authentication off. A multi cannot set an ACL, so the rename takes up to three writes:
 *
 *      setACL    to what both modes allow, so that neither version gains a reader
 *      multi     which sets the data
 *      setACL    to the source's mode, or back to the old one if the multi has failed
 *
 * No setData can depend on the version of an ACL, so another host's last step could expose a secret
 * that this one has just stored. Three conditions prevent that. A private source always takes the
 * first step, its multi requires the data version that preceded that step, and the last step
 * requires the ACL's version that preceded the multi.
 */
#include <errno.h>
#include <string.h>

#include "client/base/acl_metadata.h"
#include "client/base/acl_text.h"
#include "client/base/errno_map.h"
#include "common/log.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/posix.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/ops/rename.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/zk_request.h"

static bool is_plain(struct metadata m)
{
    return m.state != METADATA_INVALID && m.type == METADATA_PLAIN;
}

bool rename_mode_applies(const struct rename *n)
{
    return !n->r.core->options->posix && !(n->flags & RENAME_EXCHANGE) &&
           is_plain(acl_metadata(&n->from_acl)) && is_plain(acl_metadata(&n->to_acl));
}

/* A source without a mode is public only if this mount would have stored a private one. */
static struct metadata find_wanted(const struct core *core, struct metadata from,
                                   struct metadata to)
{
    bool opens = posix_stores_new_modes(core) && posix_hides(core, to, false);
    return from.state == METADATA_VALID || opens ? from : to;
}

int rename_mode_plan(struct rename *n)
{
    struct rename_mode *m = &n->mode;
    const struct core *core = n->r.core;
    const struct metadata from = acl_metadata(&n->from_acl);
    const struct metadata to = acl_metadata(&n->to_acl);
    m->has_narrowed = false;
    m->old = to;
    m->wanted = find_wanted(core, from, to);
    m->interim = posix_intersect(to, m->wanted);
    bool may_set_acl = (perms_of_mount(core, &n->to_acl) & (unsigned)ZOO_PERM_ADMIN) &&
                       !perms_are_masked(&n->to_acl);
    if (!may_set_acl) {
        return metadata_is_equal(&to, &m->wanted) ? 0 : EACCES;
    }
    m->narrows = posix_is_private(from, false);
    m->is_due = true;
    return -acl_with_metadata(&n->to_acl, &m->interim, &m->acl);
}

/* ---- before the multi ------------------------------------------------------------------------ */

static void on_narrowed(void *arg, const struct zkc_result *result)
{
    struct rename *n = arg;
    n->mode.has_narrowed = result->rc == ZOK;
    n->mode.aversion += result->rc == ZOK;
    rename_send_value(n, result->rc == ZCONNECTIONLOSS ? ZBADVERSION : result->rc);
}

/* The write has no requester, because a daemon that takes over would mistake it for the rename. */
void rename_mode_narrow(struct rename *n)
{
    zk_request_set_acl(n->r.core, n->to->path, &n->mode.acl, n->mode.aversion, NULL, on_narrowed,
                       n);
}

/* ---- after the multi ------------------------------------------------------------------------- */

static void on_shown(void *arg, int rc)
{
    struct rename *n = arg;
    (void)rc; /* the next access reads the znode again */
    rename_end(n, n->mode.err);
}

static void send_last(struct rename *n);

/* ZBADVERSION means that another host has set a mode since, or that a lost reply has. */
static void on_set(void *arg, const struct zkc_result *result)
{
    struct rename *n = arg;
    struct core *core = n->r.core;
    int rc = result->rc;
    if (rc == ZCONNECTIONLOSS && ++n->tries < RENAME_TRIES_MAX) {
        send_last(n);
        return;
    }
    if (rc != ZOK && rc != ZBADVERSION && rc != ZNONODE) {
        action_log(core, LOG_WARN, "rename",
                   "cannot set the mode after a rename path=%s: %s; the file stays private until "
                   "the next chmod",
                   n->to->path, strerror(errno_from_zk(rc)));
    }
    struct inode *inode = core_find_path(core, n->to->path);
    if (inode && inode_is_znode(inode) && (rc == ZOK || rc == ZBADVERSION)) {
        chmod_announce(core, inode);
        fetch_node(core, inode, on_shown, n);
    } else {
        rename_end(n, n->mode.err);
    }
}

static void send_last(struct rename *n)
{
    zk_request_set_acl(n->r.core, n->to->path, &n->mode.acl, n->mode.aversion, NULL, on_set, n);
}

bool rename_mode_defers_end(struct rename *n, int err)
{
    struct rename_mode *m = &n->mode;
    const struct metadata *last = err ? &m->old : &m->wanted;
    bool is_in_doubt = err && (n->was_resent || err == EIO || err == ETIMEDOUT);
    bool is_due = m->is_due && !is_in_doubt && (!err || m->has_narrowed);
    m->is_due = false;
    m->err = err;
    if (!is_due || metadata_is_equal(last, &m->interim) || n->r.core->phase == CORE_CLOSED) {
        return false;
    }
    if (acl_with_metadata(&m->acl, last, &m->acl) != 0) {
        on_set(n, &(struct zkc_result){ .rc = ZKC_NO_MEMORY });
    } else {
        n->tries = 0;
        send_last(n);
    }
    return true;
}
