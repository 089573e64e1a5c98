/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/compat/replacers.h"

#include "client/base/ensemble.h"
#include "common/xalloc.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/inode.h"

/* Records which thread last opened the file for reading, and when. */
struct inode_last_reader {
    pid_t thread;
    int64_t opened_ms;   /* monotonic time of the last open */
    int64_t previous_ms; /* time of the last open by a different thread, or 0 if none */
};

void replacers_note_reader(struct inode *inode, pid_t thread, int64_t now_ms)
{
    if (!inode->last_reader) {
        inode->last_reader = xcalloc(1, sizeof(*inode->last_reader));
    }
    if (inode->last_reader->thread != thread) {
        inode->last_reader->previous_ms = inode->last_reader->opened_ms;
    }
    inode->last_reader->thread = thread;
    inode->last_reader->opened_ms = now_ms;
}

/* Returns true if the thread may have opened the file for reading since the monotonic time
 * since_ms. */
static bool may_have_read(const struct inode *inode, pid_t thread, int64_t since_ms)
{
    const struct inode_last_reader *last = inode->last_reader;
    return last &&
           (last->thread == thread || (last->previous_ms > 0 && last->previous_ms >= since_ms));
}

bool replacers_may_apply(const struct core *core, const struct inode *inode)
{
    return inode && inode->kind == INODE_FILE && !inode_is_special(inode) && inode->stat_known &&
           !inode->dead && (stat_is_ephemeral(&inode->stat) || !handle_has_writer(inode, 0)) &&
           core->session.is_connected;
}

bool replacers_is_replacing(const struct request *r, const struct inode *inode, int64_t started_ms)
{
    return started_ms >= 0 && replacers_may_apply(r->core, inode) &&
           !may_have_read(inode, r->thread, started_ms);
}

/* Sends a multi that tests whether the znode could be set and deleted. The multi always fails, and
 * so changes nothing, because its last operation checks the znode that the multi has just
 * deleted. */
void replacers_dry_run(struct request *r, const char *path, int32_t version, zkc_done_fn done,
                       void *arg)
{
    const struct zkc_step steps[] = {
        { .type = ZKC_STEP_SET, .path = path, .data = "", .version = version },
        { .type = ZKC_STEP_DELETE, .path = path, .len = -1, .version = -1 },
        { .type = ZKC_STEP_CHECK, .path = path, .len = -1, .version = INT32_MAX },
    };
    zk_request_multi(r->core, steps, 3, r, done, arg);
}

bool replacers_dry_run_passed(const struct zkc_result *result)
{
    const struct zoo_op_result *steps = result->results;
    return steps && result->rc == ZNONODE && steps[0].err == ZOK && steps[1].err == ZOK &&
           steps[2].err == ZNONODE;
}
