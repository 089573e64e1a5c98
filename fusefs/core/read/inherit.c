/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/inherit.h"

#include <stdlib.h>
#include <string.h>

#include "client/base/acl_metadata.h"
#include "client/base/acl_text.h"
#include "common/try_alloc.h"
#include "common/xalloc.h"
#include "fusefs/core/core.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/step/new_acl.h"

static bool is_public(const struct ACL_vector *grants)
{
    const int both = ZOO_PERM_READ | ZOO_PERM_CREATE;
    int perms = 0;
    for (int i = 0; i < grants->count; i++) {
        perms |= strcmp(grants->data[i].id.scheme, "world") == 0 ? grants->data[i].perms : 0;
    }
    return (perms & both) == both;
}

/* Appends the entries that a new znode gets to `out`, which borrows their strings. Returns false if
 * an entry is hidden and cannot be left out. */
static bool pass_on(const struct core *core, const struct ACL_vector *grants,
                    struct ACL_vector *out)
{
    bool is_short = (perms_of_mount(core, grants) & PERMS_ALL) != PERMS_ALL;
    bool adds_login = (is_short || perms_are_masked(grants)) && perms_have_login(core);
    for (int i = 0; i < grants->count; i++) {
        struct ACL entry = grants->data[i];
        const struct ACL_vector alone = { 1, &entry };
        bool is_own = perms_of_mount(core, &alone) & PERMS_ALL;
        if (entry.perms & ZOO_PERM_CREATE) {
            entry.perms |= is_own && is_short && !adds_login ? ZOO_PERM_ALL : ZOO_PERM_DELETE;
        }
        if (!perms_are_masked(&alone)) {
            out->data[out->count++] = entry;
        } else if (!is_own && !is_public(grants)) {
            return false;
        }
    }
    if (adds_login) {
        out->data[out->count++] = ZOO_CREATOR_ALL_ACL.data[0];
    }
    return true;
}

const struct inheritance *inherit_derive(const struct core *core, const struct ACL_vector *shown)
{
    if (shown && acl_has_same_grants(shown, &ZOO_OPEN_ACL_UNSAFE)) {
        return &inheritance_open;
    }
    struct inheritance *made = xcalloc(1, sizeof(*made));
    if (shown) {
        struct ACL_vector acl = { 0, try_calloc((size_t)shown->count + 1, sizeof(struct ACL)) };
        made->lacks_memory =
            !acl.data || acl_combine(shown, NULL, &made->grants) != 0 ||
            (pass_on(core, &made->grants, &acl) && acl_combine(&acl, NULL, &made->acl) != 0);
        free(acl.data);
    }
    return made;
}

void inherit_learn(struct core *core, struct inode *dir, const struct ACL_vector *shown)
{
    if (core->options->acl) {
        return;
    }
    inheritance_free(dir->dir.inheritance);
    dir->dir.inheritance = inherit_derive(core, shown);
    dirty_note(&dir->dirty);
    if (core->lock_dir_inheritance && strcmp(dir->path, core->options->lock_dir) == 0) {
        inherit_learn_lock_dir(core, shown);
    }
}

void inherit_learn_lock_dir(struct core *core, const struct ACL_vector *shown)
{
    inheritance_free(core->lock_dir_inheritance);
    core->lock_dir_inheritance = inherit_derive(core, shown);
}

bool inherit_must_read(const struct core *core, const struct inode *dir)
{
    return !core->options->acl &&
           (dir->dir.inheritance != &inheritance_open || perms_have_login(core));
}

bool inherit_is_hidden(const struct inode *dir)
{
    const struct inheritance *known = dir->dir.inheritance;
    return known && known != &inheritance_open && known->acl.count == 0;
}
