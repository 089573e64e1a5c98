/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ops/resolve_alias.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "fusefs/core/base/alias.h"
#include "client/base/errno_map.h"
#include "fusefs/core/core.h"
#include "fusefs/core/events.h"
#include "fusefs/core/ops/deferred_op.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/listing.h"

/* Returns a copy of the name in the listing that has this alias, or NULL. Only the names that begin
 * with the alias's prefix are hashed for the comparison. */
static char *find_name(const struct listing *names, const char *alias, int name_max)
{
    char *prefix = xstrndup(alias, alias_prefix_len(alias));
    size_t len = strlen(prefix);
    char shown[ALIAS_SIZE];
    char *found = NULL;
    for (size_t i = listing_index(names, prefix);
         !found && i < names->count && strncmp(names->names[i], prefix, len) == 0; i++) {
        if (strcmp(alias_show(names->names[i], name_max, shown), alias) == 0) {
            found = xstrdup(names->names[i]);
        }
    }
    free(prefix);
    return found;
}

/* If `name` is the alias of a znode, sets *out to the znode's real name. Returns false if the
 * request has been replied to or deferred. */
static bool resolve(struct request *r, const struct op *op, uint64_t ino, const char *name,
                    char **out)
{
    struct inode *dir = alias_prefix_len(name) > 0 ? inode_find(&r->core->cache.table, ino) : NULL;
    if (!dir || dir->dead || dir->kind != INODE_DIR) {
        return true;
    }
    *out = dir->dir.listing ? find_name(dir->dir.listing, name, r->core->options->name_max) : NULL;
    int rc = ZOK;
    if (*out || !deferred_op_query_names(r, op, dir, &rc)) {
        return *out != NULL;
    }
    bool must_exist = op->kind == OP_LOOKUP || op->kind == OP_UNLINK || op->kind == OP_RMDIR;
    reply_err(r, rc != ZOK ? errno_of_inode(rc) : must_exist ? ENOENT : EINVAL);
    return false;
}

void resolve_alias_run(struct request *r, const struct op *op, op_fn *fn)
{
    char *name = NULL;
    char *new_name = NULL;
    if (resolve(r, op, op->ino, op->name, &name) &&
        (!op->new_name || resolve(r, op, op->new_dir, op->new_name, &new_name))) {
        struct op resolved = *op;
        resolved.name = name ? name : op->name;
        resolved.new_name = new_name ? new_name : op->new_name;
        fn(r, &resolved);
    }
    free(name);
    free(new_name);
}
