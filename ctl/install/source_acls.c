/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/install/source_acls.h"

#include <errno.h>
#include <linux/limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>

#include "common/path_below.h"
#include "common/xalloc.h"
#include "ctl/base/mount.h"
#include "ctl/install/content.h"

/* All ACLs of a source with at most this many entries are read for each version. If you change it,
 * also update docs/reference/rollouts.md. */
enum { ALWAYS_READ_MAX = 50 };

struct source_acl {
    char *origin;
    dev_t device;
    int64_t mzxid, aversion;
    int result;
};

static int check_readable_by_any_client(const char *path)
{
    static const char world[] = "world:anyone:";
    char acl[XATTR_SIZE_MAX + 1];
    ssize_t len = getxattr(path, "user.zk.acl", acl, XATTR_SIZE_MAX);
    if (len < 0) {
        return -errno;
    }
    acl[len] = '\0';
    char *rest = acl;
    for (const char *line; (line = strsep(&rest, "\n")) != NULL;) {
        if (strncmp(line, world, strlen(world)) == 0 && strchr(line + strlen(world), 'r')) {
            return 0;
        }
    }
    return -EACCES;
}

static int compare_origins(const void *a, const void *b)
{
    return strcmp(((const struct source_acl *)a)->origin, ((const struct source_acl *)b)->origin);
}

/* Returns what is known about the same version of the same znode, or NULL. */
static const struct source_acl *find(const struct source_acls *acls, const struct source_acl *now)
{
    const struct source_acl *old =
        acls->count > 0 ? bsearch(now, acls->known, acls->count, sizeof(*now), compare_origins)
                        : NULL;
    bool is_same = old && old->device == now->device && old->mzxid == now->mzxid &&
                   old->aversion == now->aversion;
    return is_same ? old : NULL;
}

int *source_acls_check(struct source_acls *acls, const struct content *c)
{
    int *results = xcalloc(c->count + 1, sizeof(*results));
    struct source_acls next = { xcalloc(c->count + 1, sizeof(*next.known)), 0 };
    const char *last_read = "";
    /* Backwards, so that a directory comes right after its entries. */
    for (size_t i = c->count; i-- > 0;) {
        const struct content_entry *e = &c->entries[i];
        struct source_acl now = { .origin = e->origin, .device = e->device };
        bool has_version = c->count > ALWAYS_READ_MAX &&
                           mount_read_number(e->origin, "mzxid", &now.mzxid) == 0 &&
                           mount_read_number(e->origin, "aversion", &now.aversion) == 0;
        const struct source_acl *old = has_version ? find(acls, &now) : NULL;
        if (old && i > 0 && !path_is_within(last_read, e->path)) {
            now.result = old->result;
        } else {
            /* The ACL of a private entry is read too, because the read also updates the mount's
             * disk cache, from which the next boot may install the source. */
            now.result = check_readable_by_any_client(e->origin);
            last_read = e->path;
        }
        results[i] = now.result;
        if (has_version && (now.result == 0 || now.result == -EACCES)) {
            now.origin = xstrdup(e->origin);
            next.known[next.count++] = now;
        }
    }
    qsort(next.known, next.count, sizeof(*next.known), compare_origins);
    source_acls_forget(acls);
    *acls = next;
    return results;
}

void source_acls_forget(struct source_acls *acls)
{
    for (size_t i = 0; i < acls->count; i++) {
        free(acls->known[i].origin);
    }
    free(acls->known);
    *acls = (struct source_acls){ 0 };
}
