/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/failed_save.h"

#include <errno.h>

#include "common/list.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/tree/inode.h"

static void set_mark(struct inode *node, int err)
{
    inode_need_local(node)->save_error = err;
    dirty_note(&node->dirty);
}

/* Records the error in inode_local.save_error if the failed save has left the file empty.
 * inode_set_stat clears the error when the znode next changes. ESTALE is not recorded, because it
 * means that another client has written the empty value. */
static void mark_if_left_empty(const struct handle *h, int err)
{
    struct inode *node = h->node;
    if (h->draft.len > 0 && node->kind == INODE_FILE && node->stat.dataLength == 0 &&
        err != ESTALE) {
        set_mark(node, err);
    }
}

static void drop_own_truncations(const struct handle *failed)
{
    list_for_each (l, &open_files_of(failed->inode)->active_writers) {
        struct handle *other = list_entry(l, struct handle, writer_link);
        if (other->fh >= failed->fh || !handle_only_truncates(other)) {
            continue;
        }
        if (thread_is_same(other->opener.thread, failed->opener.thread)) {
            handle_drop_truncation(other);
        } else if (other->opener.thread == 0) {
            other->opener.failed_writer = failed->opener.writer;
            dirty_note(&other->dirty);
        }
    }
}

void failed_save_note(const struct handle *h, int err)
{
    if (h->writer.appends) {
        return;
    }
    mark_if_left_empty(h, err);
    if (h->opener.is_written) {
        drop_own_truncations(h);
    }
}

void failed_save_note_refused(struct handle *h, struct failure failure)
{
    handle_fail(h, failure);
    dirty_note(&h->dirty);
    if (!h->writer.appends && !memfile_is(h->inode) && h->node->stat.dataLength == 0) {
        set_mark(h->node, failure.err);
    }
}

void failed_save_on_close(struct handle *h, uint64_t owner)
{
    if (!handle_only_truncates(h)) {
        return;
    }
    if (owner != 0 && h->opener.failed_writer == owner) {
        handle_drop_truncation(h);
    } else if (inode_local(h->node)->save_error) {
        /* The file is now being emptied on purpose. Clear the recorded save error immediately,
         * because a rename can arrive before the truncation is stored. */
        set_mark(h->node, 0);
    }
}

int failed_save_rename_errno(const struct inode *source, const struct inode *target)
{
    if (!target || target->stat.dataLength == 0) {
        return 0;
    }
    return inode_local(source)->save_error;
}
