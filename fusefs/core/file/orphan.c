/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/orphan.h"

#include <string.h>

#include "common/list.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/times.h"

bool orphan_is(const struct inode *inode)
{
    return inode->dead && memfile_is(inode) && inode_is_open(inode);
}

bool orphan_needs_value(const struct inode *inode)
{
    return inode->kind == INODE_FILE && !inode->dead && !inode->value && inode_is_open(inode);
}

/* What was written through the handle and is not in the ensemble. */
static bool has_unstored_bytes(const struct handle *h)
{
    return h->is_writable && (writer_is_dirty(&h->writer) || h->commit.in_flight);
}

/* The file as its writers have left it: the last whole content, and what was added to it. NULL without memory, or if
 * nobody knows the bytes. */
static struct value *compose(const struct inode *inode, struct value *last)
{
    struct value *whole = inode->value ? inode->value : last;
    whole = whole ? value_ref(whole) : NULL;
    list_for_each (l, &open_files_of(inode)->handles) {
        const struct handle *h = list_entry(l, struct handle, link);
        size_t kept = h->writer.mode == WRITE_APPEND && whole ? whole->len : 0;
        if (!has_unstored_bytes(h) || (h->writer.mode == WRITE_APPEND && !whole)) {
            continue;
        }
        struct value *next = value_alloc(kept + h->writer.buffer.len);
        if (next && kept > 0) {
            memcpy(next->bytes, whole->bytes, kept);
        }
        if (next && h->writer.buffer.len > 0) {
            memcpy(next->bytes + kept, h->writer.buffer.data, h->writer.buffer.len);
        }
        value_unref(whole);
        whole = next;
        if (!next) {
            return NULL;
        }
    }
    return whole;
}

void orphan_keep(struct core *core, struct inode *inode, struct value *last)
{
    if (inode->kind != INODE_FILE || !inode_is_open(inode)) {
        return;
    }
    struct Stat stat = inode->stat;
    uint64_t st_ino = inode->st_ino;
    struct value *whole = compose(inode, last);
    if (whole && memfile_start(core, inode, whole->bytes, whole->len, 0) == 0) {
        stat.dataLength = (int32_t)whole->len;
        inode_set_stat(&core->cache.table, inode, &stat);
        inode->st_ino = st_ino; /* by which those know it who have it open */
        times_hold_number(&core->cache.table, inode);
        list_for_each (l, &open_files_of(inode)->handles) {
            handle_share(list_entry(l, struct handle, link), whole, core->now.ms);
        }
    }
    value_unref(whole);
}
