/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/orphan.h"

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

/* Returns the file's contents with the unstored changes of its handles applied in turn. A handle
 * that holds the whole file overrides the changes of earlier handles. Returns NULL if memory is
 * exhausted, or if the contents are unknown. */
static struct value *compose(const struct inode *inode, struct value *last)
{
    struct value *whole = inode->value ? inode->value : last;
    whole = whole ? value_ref(whole) : NULL;
    list_for_each (l, &open_files_of(inode)->handles) {
        const struct handle *h = list_entry(l, struct handle, link);
        const struct draft *draft = &h->draft;
        if (!(draft->is_dirty || h->commit.in_flight) || (draft->base == DRAFT_APPENDS && !whole)) {
            continue;
        }
        struct value *next = draft_value(draft, draft->len, whole);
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
        /* Keep the inode number, by which the programs that have the file open identify it. */
        inode->st_ino = st_ino;
        times_hold_number(&core->cache.table, inode);
        list_for_each (l, &open_files_of(inode)->handles) {
            handle_share(list_entry(l, struct handle, link), whole, core->now.ms);
        }
    }
    value_unref(whole);
}
