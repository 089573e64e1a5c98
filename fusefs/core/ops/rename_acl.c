/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The ACL of a rename's target. A setData keeps the target's znode, and with it its ACL, metadata and watchers. Where that would
 * expose the bytes or change their mode, the multi deletes the target and creates it again.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "client/base/acl_metadata.h"
#include "client/base/acl_text.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/file/posix.h"
#include "fusefs/core/ops/rename.h"
#include "fusefs/core/read/perms.h"

/* Whether bytes with this ACL must not go into a znode with the target's. A plain copy has no ACL, or the default one, and
 * takes whatever the target has. */
static bool would_expose(const struct core *core, const struct ACL_vector *acl,
                         const struct ACL_vector *target)
{
    return perms_protect(core, acl) && !perms_are_within(target, acl);
}

/* An ACL that was set on a scratch file applies even if it is wider, since rsync -X restores ACLs that way. */
static bool moves_grants(const struct rename *n)
{
    if (n->from_scratch && memfile_has_own_acl(n->from->memfile)) {
        bool may_write = perms_of_mount(n->r.core, &n->from_acl) & (unsigned)ZOO_PERM_WRITE;
        return !may_write || !acl_has_same_grants(&n->from_acl, &n->to_acl);
    }
    return would_expose(n->r.core, &n->from_acl, &n->to_acl);
}

/* Whether the source's metadata needs a new znode. A file that not everybody may read always gets one: the target's mode may
 * have changed since it was read, and descriptors that were opened under an earlier mode would see the bytes. */
static bool moves_metadata(const struct core *core, const struct ACL_vector *source,
                           const struct ACL_vector *target)
{
    const struct metadata m = acl_metadata(source);
    if (m.state == METADATA_VALID && !(m.mode & S_IROTH) && !perms_are_masked(target)) {
        return true;
    }
    if (core->options->posix && m.state != METADATA_INVALID) {
        return !posix_is_equivalent(core, m, acl_metadata(target));
    }
    return m.state != METADATA_NONE && !acl_has_same_metadata(source, target);
}

/* Plans how the source's bytes overwrite a znode. On entry, *replaces says whether the grants move. Returns 0 or an errno. */
static int plan_overwrite(const struct core *core, const struct ACL_vector *source,
                          const struct ACL_vector *target, bool *replaces, struct ACL_vector *out)
{
    const struct ACL_vector *grants = *replaces ? source : target;
    bool keeps_metadata = !core->options->posix && acl_metadata(source).state == METADATA_NONE;
    *replaces = *replaces || moves_metadata(core, source, target);
    if (*replaces && perms_are_masked(grants)) {
        return EACCES;
    }
    return *replaces ? -acl_combine(grants, keeps_metadata ? target : source, out) : 0;
}

/* Sets from_acl to the ACL that a scratch file's znode would get; empty for the default one. Returns 0 or ENOMEM. */
static int take_scratch_acl(struct rename *n)
{
    const struct ACL_vector *acl = &n->from->memfile->acl;
    const struct metadata *m = &n->from->metadata.stored;
    acl_free(&n->from_acl);
    if (m->state == METADATA_VALID) {
        return -acl_with_metadata(acl->count > 0 ? acl : n->r.core->new_acl, m, &n->from_acl);
    }
    return acl->count > 0 ? -acl_copy(acl, &n->from_acl) : 0;
}

int rename_plan_acls(struct rename *n)
{
    const struct core *core = n->r.core;
    int err = n->from_scratch ? take_scratch_acl(n) : 0;
    n->replaces_to = n->replaces_from = false;
    acl_free(&n->to_new_acl);
    if (err || (n->to_exists && n->is_dir)) {
        return err;
    }
    if (!n->to_exists) {
        return perms_are_masked(&n->from_acl) ? EACCES
               : n->from_acl.count > 0        ? -acl_copy(&n->from_acl, &n->to_new_acl)
                                              : 0;
    }
    n->replaces_to = moves_grants(n);
    err = plan_overwrite(core, &n->from_acl, &n->to_acl, &n->replaces_to, &n->to_new_acl);
    if (n->replaces_to && stat_is_ephemeral(&n->to->stat)) {
        return EPERM; /* it belongs to the session that made it */
    }
    if (!err && (n->flags & RENAME_EXCHANGE)) {
        n->replaces_from = would_expose(core, &n->to_acl, &n->from_acl);
        err = plan_overwrite(core, &n->to_acl, &n->from_acl, &n->replaces_from, &n->from_new_acl);
    }
    return err;
}
