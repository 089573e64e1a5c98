/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/step/new_acl.h"

#include <stdlib.h>
#include <string.h>

#include "client/base/acl_text.h"
#include "common/path_below.h"
#include "common/xalloc.h"
#include "fusefs/core/core.h"

const struct inheritance inheritance_open;

void inheritance_free(const struct inheritance *take)
{
    if (take && take != &inheritance_open) {
        struct inheritance *own = (struct inheritance *)take;
        acl_free(&own->grants);
        acl_free(&own->acl);
        free(own);
    }
}

static const struct inheritance *find_in(const struct core *core, const char *dir)
{
    if (core->lock_dir_inheritance && strcmp(dir, core->options->lock_dir) == 0) {
        return core->lock_dir_inheritance;
    }
    const struct inode *inode = core_find_path(core, dir);
    return inode ? inode->dir.inheritance : NULL;
}

const struct ACL_vector *new_acl_find(const struct core *core, const char *path)
{
    if (core->options->acl) {
        return core->new_acl;
    }
    /* A lock creates lock_dir= and its ancestors if they are missing. */
    const struct inheritance *found = core->lock_dir_inheritance;
    found = found && path_is_within(core->options->lock_dir, path) ? found : NULL;
    char *dir = xstrdup(path);
    for (char *slash = strrchr(dir, '/'); slash && !found; slash = strrchr(dir, '/')) {
        *slash = '\0';
        found = find_in(core, dir[0] ? dir : "/");
    }
    free(dir);
    if (!found || found == &inheritance_open) {
        return core->new_acl;
    }
    return found->acl.count > 0 ? &found->acl : NULL;
}

const struct ACL_vector *new_acl_usual(const struct core *core, const char *path)
{
    const struct ACL_vector *acl = new_acl_find(core, path);
    return acl ? acl : core->new_acl;
}
