/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/install/source_acls.h"

#include <errno.h>
#include <linux/limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "ctl/install/content.h"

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

static int compare_paths(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Returns true if the entry's copy admits only its owner, and a group that the user has chosen. */
static bool has_private_copy(const struct content_entry *e, const char *installed)
{
    struct stat st;
    char *copy = xasprintf("%s%s", installed, e->path);
    bool has = stat(copy, &st) == 0 && S_ISDIR(st.st_mode) == S_ISDIR(e->mode) &&
               !(st.st_mode & (st.st_gid == getegid() ? S_IRWXG | S_IRWXO : S_IRWXO));
    free(copy);
    return has;
}

int *source_acls_check(struct source_acls *acls, const struct content *c, const char *installed)
{
    int *results = xcalloc(c->count + 1, sizeof(*results));
    struct source_acls next = { xcalloc(c->count + 1, sizeof(*next.paths)), 0 };
    for (size_t i = 0; i < c->count; i++) {
        const struct content_entry *e = &c->entries[i];
        bool stays_private =
            acls->count > 0 &&
            bsearch(&e->path, acls->paths, acls->count, sizeof(e->path), compare_paths) &&
            has_private_copy(e, installed);
        results[i] = stays_private ? -EACCES : check_readable_by_any_client(e->origin);
        if (results[i] == -EACCES) {
            next.paths[next.count++] = xstrdup(e->path);
        }
    }
    qsort(next.paths, next.count, sizeof(*next.paths), compare_paths);
    source_acls_forget(acls);
    *acls = next;
    return results;
}

void source_acls_forget(struct source_acls *acls)
{
    for (size_t i = 0; i < acls->count; i++) {
        free(acls->paths[i]);
    }
    free(acls->paths);
    *acls = (struct source_acls){ 0 };
}
