/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/background_stat.h"

#include <stdlib.h>

#include "common/xalloc.h"
#include "client/base/ensemble.h"
#include "fusefs/core/core.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"

struct background_stat {
    struct core *core;
    char *path; /* owned */
    background_stat_fn fn;
};

static void on_stat(void *arg, const struct zkc_result *result)
{
    struct background_stat *l = arg;
    struct inode *inode = core_find_path(l->core, l->path);
    if (inode) {
        l->fn(l->core, inode, result);
    }
    free(l->path);
    free(l);
}

void background_stat(struct core *core, const char *path, background_stat_fn fn)
{
    struct background_stat *l = xmalloc(sizeof(*l));
    *l = (struct background_stat){ core, xstrdup(path), fn };
    zk_request_exists(core, path, ZKC_PATIENT | ZKC_MANY, on_stat, l);
}
