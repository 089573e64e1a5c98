/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/look.h"

#include <stdlib.h>

#include "common/xalloc.h"
#include "fusefs/core/ask.h"
#include "fusefs/core/base/ensemble.h"
#include "fusefs/core/core.h"
#include "fusefs/core/tree/inode.h"

struct look {
    struct core *core;
    char *path; /* owned */
    look_fn fn;
};

static void on_stat(void *arg, const struct zkc_result *result)
{
    struct look *l = arg;
    struct inode *inode = core_find_path(l->core, l->path);
    if (inode) {
        l->fn(l->core, inode, result);
    }
    free(l->path);
    free(l);
}

void look_at(struct core *core, const char *path, look_fn fn)
{
    struct look *l = xmalloc(sizeof(*l));
    *l = (struct look){ core, xstrdup(path), fn };
    ask_exists(core, path, ZKC_PATIENT | ZKC_MANY, on_stat, l);
}
