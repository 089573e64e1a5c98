/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/ops/lock_directory.h"

#include <stdlib.h>
#include <string.h>

#include "client/base/ensemble.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/core/compat/names.h"
#include "fusefs/core/core.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/zk_request.h"

enum { RETRY_MS = 200 };

const struct inode *lock_directory_find_file(const struct core *core, const char *path)
{
    char *name = names_locked_path(path);
    const struct inode *file = name ? core_find_path(core, name) : NULL;
    free(name);
    return file;
}

struct removal {
    struct core *core;
    char *path; /* owned */
    int64_t czxid;
};

static void end_removal(struct removal *m, bool is_gone)
{
    if (!is_gone) {
        action_log(m->core, LOG_WARN, "lock",
                   "path=%s may remain although its holder has removed it; remove it if no host "
                   "holds that lock",
                   m->path);
    }
    free(m->path);
    free(m);
}

static void look(void *arg, bool is_due);

static void on_deleted(void *arg, const struct zkc_result *result)
{
    struct removal *m = arg;
    int rc = result->rc;
    if (rc == ZOK || rc == ZNONODE) {
        end_removal(m, true);
    } else if (rc == ZNOAUTH || rc == ZNOTEMPTY || m->core->phase != CORE_SERVING) {
        end_removal(m, false);
    } else {
        zk_request_timer(m->core, RETRY_MS, look, m);
    }
}

static void on_looked(void *arg, const struct zkc_result *result)
{
    struct removal *m = arg;
    if (result->rc != ZOK) {
        on_deleted(m, result);
    } else if (result->stat->czxid != m->czxid) {
        end_removal(m, true);
    } else {
        zk_request_delete(m->core, m->path, -1, NULL, on_deleted, m);
    }
}

/* Only a writable server shows a delete that it has logged. */
static void look(void *arg, bool is_due)
{
    struct removal *m = arg;
    struct core *core = m->core;
    if (!is_due || core->phase != CORE_SERVING) {
        end_removal(m, false);
    } else if (!core->session.is_connected || core->session.is_read_only) {
        zk_request_timer(core, RETRY_MS, look, m);
    } else {
        zk_request_exists(core, m->path, 0, on_looked, m);
    }
}

void lock_directory_finish_removal(struct core *core, const char *path, int64_t czxid)
{
    struct removal *m = xmalloc(sizeof(*m));
    *m = (struct removal){ core, xstrdup(path), czxid };
    look(m, true);
}
