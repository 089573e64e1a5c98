/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "common/assert.h"
#include "common/buf.h"
#include "common/list.h"
#include "client/base/acl_text.h"
#include "fusefs/core/base/dirty.h"
#include "fusefs/core/base/record.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/compat/page_cache.h"
#include "fusefs/core/control/control_create.h"
#include "fusefs/core/control/control_made.h"
#include "fusefs/core/control/control_service.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/former_acl.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/file/receipt.h"
#include "fusefs/core/lock/lock.h"
#include "fusefs/core/lock/lockers.h"
#include "fusefs/core/notify/notify.h"
#include "fusefs/core/ops/dir_handle.h"
#include "fusefs/core/read/background.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/step/new_acl.h"
#include "fusefs/core/takeover/format.h"
#include "fusefs/core/takeover/takeover.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/options/options.h"

/* ---- bytes and names ------------------------------------------------------------------------- */

/* Returns true if a shared value or listing must be written to the log, and in that case assigns it
 * a new id. Returns false if the current copy of the state already contains it. */
static bool needs_saving(struct takeover *t, uint64_t *id)
{
    if (*id > t->first_shared) {
        return false;
    }
    *id = ++t->last_shared;
    return true;
}

static uint64_t save_value(struct core *core, struct record_log *log, struct value *v)
{
    if (v && needs_saving(core->takeover, &v->saved_id)) {
        struct record r = record_begin(log, RECORD_VALUE, v->saved_id);
        record_bytes(&r, v->bytes, &v->len);
        record_end(&r);
    }
    return v ? v->saved_id : 0;
}

static void save_names(struct record_log *log, enum record_type type, uint64_t id,
                       const struct listing *names)
{
    struct record r = record_begin(log, type, id);
    record_number(&r, (int64_t)names->count);
    for (size_t i = 0; i < names->count; i++) {
        record_text(&r, names->names[i]);
    }
    record_end(&r);
}

static void save_bytes(struct record_log *log, enum record_type type, uint64_t id,
                       struct draft *draft)
{
    struct dirty_range *unsaved = &draft->unsaved;
    size_t to = unsaved->to < draft->len ? unsaved->to : draft->len;
    if (unsaved->from < to) {
        struct saved_bytes b = { unsaved->from, draft->data + unsaved->from, to - unsaved->from };
        struct record r = record_begin(log, type, id);
        format_bytes(&r, &b);
        record_end(&r);
    }
    *unsaved = (struct dirty_range){ 0, 0 };
}

/* ---- objects --------------------------------------------------------------------------------- */

static bool is_listed(const struct inode *dir, const char *name)
{
    return dir && dir->dir.listing && listing_has(dir->dir.listing, name);
}

static enum saved_arming arming_of(const struct inode *dir)
{
    if (watch_is_armed(dir->watch)) {
        return watch_has_too_many(dir->watch) ? SAVED_ARMED_MANY : SAVED_ARMED;
    }
    bool is_wanted = watch_is_arming(dir->watch) || refetch_is_to_arm(dir);
    return is_wanted ? SAVED_TO_ARM : SAVED_UNARMED;
}

/* Saves the changed bytes of an in-memory file, and fills in the file's fields of `head`. The
 * buffer `acl` holds the text that head->acl points to. */
static void save_memfile(struct record_log *log, struct memfile *s, struct node_head *head,
                         struct buf *acl)
{
    save_bytes(log, RECORD_NODE_BYTES, s->inode->ino, &s->draft);
    head->has_memfile = true;
    head->create_flags = deferred_create_flags(s);
    head->is_create_sent = deferred_create_is_sent(s->inode);
    if (s->acl.count == 0) {
        return;
    }
    if (acl_print(&s->acl, acl) == 0 && buf_try_reserve(acl, 1)) {
        buf_append(acl, "", 1);
        head->acl = (const char *)buf_head(acl);
    } else {
        log->has_failed = true;
    }
}

/* Returns true if children whose znodes have not been read yet may be left out of the directory's
 * saved state. That is safe if the mount is still setting watches on all children, because the next
 * daemon starts that work again. It is also safe if the directory has too many children to watch
 * each one. */
static bool allows_placeholders(const struct inode *dir)
{
    return watch_is_arming(dir->watch) || watch_has_too_many(dir->watch);
}

/* Returns true if the inode only represents a name whose znode is still being read, and the next
 * daemon does not need the inode. */
static bool is_placeholder(const struct inode *inode)
{
    return inode->saved_round == 0 && inode->kind == INODE_UNKNOWN && !inode->stat_known &&
           !inode->dead && !inode->unreported.create && !inode->unreported.data &&
           list_is_empty(&inode->children) && allows_placeholders(inode->parent);
}

/* Marks the directory's children that have never been saved, so that they are saved now. This is
 * necessary once all children are watched, because the next daemon would then not read the children
 * that are missing from the saved state. */
static void mark_placeholders(struct inode *dir)
{
    dir->dir.has_placeholders = false;
    list_for_each (l, &dir->children) {
        struct inode *child = list_entry(l, struct inode, sibling);
        if (child->saved_round == 0) {
            dirty_note(&child->dirty);
        }
    }
}

/* Returns the text of a directory's ACL, which the files in memory will inherit. `text` owns it. */
static const char *print_grants(const struct inheritance *known, struct buf *text)
{
    const struct ACL_vector *acl =
        known == &inheritance_open ? &ZOO_OPEN_ACL_UNSAFE : &known->grants;
    if (acl->count == 0 || acl_print(acl, text) != 0) {
        return NULL;
    }
    buf_append(text, "", 1);
    return (const char *)buf_head(text);
}

static void save_node(struct core *core, struct record_log *log, struct dirty_mark *mark)
{
    struct inode *inode = list_entry(mark, struct inode, dirty);
    if (is_placeholder(inode)) {
        inode->parent->dir.has_placeholders = true;
        return;
    }
    if (inode->dir.has_placeholders && !allows_placeholders(inode)) {
        mark_placeholders(inode);
    }
    /* The log is sometimes replaced by a new copy of the whole state, without the earlier records.
     * When an inode is first saved in a new copy, its whole listing and bytes must therefore be
     * saved again. */
    if (inode->saved_round != core->takeover->round) {
        inode->saved_round = core->takeover->round;
        inode->dir.is_listing_saved = false;
        if (inode->memfile) {
            dirty_range_add(&inode->memfile->draft.unsaved, 0, inode->memfile->draft.len);
        }
    }
    struct buf acl = BUF_EMPTY;
    const char *name = inode_name(inode);
    struct node_head head = { .parent = inode->parent ? inode->parent->ino : 0,
                              .name = name,
                              .is_listed = is_listed(inode->parent, name),
                              .has_names = inode->dir.listing != NULL,
                              .kind = inode->kind,
                              .is_dead = inode->dead,
                              .stat = inode->stat,
                              .is_refused = inode->perms_known && !inode->stat_known,
                              .arming = arming_of(inode),
                              .undelivered = notify_undelivered(inode),
                              .is_sweeping = control_state(inode)->sweeps > 0,
                              .has_perms = inode->kind == INODE_DIR && inode->perms_known,
                              .has_times = inode->times != NULL };
    bool is_in_use = inode_is_open(inode) || (inode->dead && inode->nlookup > 0);
    if (inode->value && !inode->dead && core->takeover->saves_values) {
        is_in_use = true;
        head.has_perms = inode->perms_known;
    }
    if (head.has_perms) {
        head.perms = inode->perms;
    }
    head.value = save_value(core, log, is_in_use ? inode->value : NULL);
    if (inode->memfile) {
        save_memfile(log, inode->memfile, &head, &acl);
    } else if (inode->kind == INODE_DIR && inode->dir.inheritance) {
        head.acl = print_grants(inode->dir.inheritance, &acl);
    }
    struct record r = record_begin(log, RECORD_NODE, inode->ino);
    format_node_head(&r, &head);
    int64_t poll_state = open_files_of(inode)->poll_state;
    format_node(&r, inode, &poll_state);
    record_end(&r);
    buf_fini(&acl);

    /* The whole listing is saved only once. Later changes to it are saved in the records of the
     * individual entries. */
    if (inode->dir.listing && !inode->dir.is_listing_saved) {
        save_names(log, RECORD_NAMES, inode->ino, inode->dir.listing);
    }
    inode->dir.is_listing_saved = inode->dir.listing != NULL;
}

static void save_file(struct core *core, struct record_log *log, struct dirty_mark *mark)
{
    struct handle *h = list_entry(mark, struct handle, dirty);
    /* A handle that reads through the page cache may have just switched to a new version while the
     * kernel still has pages of the old version. Save the old version then, because the kernel may
     * never get the reply that announces the switch. */
    struct value *value = page_cache_may_revert(h) ? h->cached->left : h->value;
    struct file_head head = { .inode = h->inode->ino,
                              .node = h->node->ino,
                              .is_writable = h->is_writable,
                              .is_released = list_is_empty(&h->link),
                              .mzxid = value ? value->mzxid : 0,
                              .version = value ? value->version : 0,
                              .sent_guard = h->commit.sent.guard,
                              .stage = control_resume_stage(h) };
    head.value = save_value(core, log, value);
    head.sent_value = save_value(core, log, h->commit.sent.value);
    struct value *service_value;
    head.service = control_service_save(h->inode, &service_value);
    head.service_value = save_value(core, log, service_value);
    save_bytes(log, RECORD_FILE_BYTES, h->fh, &h->draft);
    struct record r = record_begin(log, RECORD_FILE, h->fh);
    format_file_head(&r, &head);
    format_file(&r, h);
    record_end(&r);
}

static void save_dir(struct core *core, struct record_log *log, struct dirty_mark *mark)
{
    struct dir_handle *d = list_entry(mark, struct dir_handle, dirty);
    if (d->names && needs_saving(core->takeover, &d->names->saved_id)) {
        save_names(log, RECORD_LISTING, d->names->saved_id, d->names);
    }
    struct dir_head head = { d->dir->ino, d->names ? d->names->saved_id : 0 };
    struct record r = record_begin(log, RECORD_DIR, d->fh);
    format_dir_head(&r, &head);
    format_dir(&r, d);
    record_end(&r);
}

static void save_lock(struct core *core, struct record_log *log, struct dirty_mark *mark)
{
    struct lock *l = list_entry(mark, struct lock, dirty);
    struct lock_head head = { .inode = l->inode->ino,
                              .fh = l->handle && lock_sm_binds(&l->sm) ? l->handle->fh : 0,
                              .is_downgrading = l->sm.pending == LOCK_PENDING_LESS,
                              .queue = l->queue,
                              .guid = l->sm.guid };
    (void)core;
    memcpy(head.names, l->sm.names, sizeof(head.names));
    struct record r = record_begin(log, RECORD_LOCK, l->id);
    format_lock_head(&r, &head);
    format_lock(&r, l);
    record_end(&r);
}

static void save_former_acl(struct core *core, struct record_log *log, struct dirty_mark *mark)
{
    (void)core;
    former_acl_save(list_entry(mark, struct former_acl, dirty), log);
}

static void save_locker(struct core *core, struct record_log *log, struct dirty_mark *mark)
{
    struct locker *locker = list_entry(mark, struct locker, dirty);
    struct record r = record_begin(log, RECORD_LOCKER, locker_id(locker));
    (void)core;
    format_locker(&r, locker);
    record_end(&r);
}

static const struct {
    enum record_type type;
    void (*save)(struct core *core, struct record_log *log, struct dirty_mark *mark);
} objects[DIRTY_KIND_COUNT] = {
    [DIRTY_INODE] = { RECORD_NODE, save_node },
    [DIRTY_FILE] = { RECORD_FILE, save_file },
    [DIRTY_DIR] = { RECORD_DIR, save_dir },
    [DIRTY_LOCK] = { RECORD_LOCK, save_lock },
    [DIRTY_ACL] = { RECORD_FORMER_ACL, save_former_acl },
    [DIRTY_LOCKER] = { RECORD_LOCKER, save_locker },
};

static void save_gone(struct core *core, struct record_log *log, const struct dirty_gone *g)
{
    struct record r = record_begin(log, g->id ? RECORD_GONE : RECORD_NAME, g->id ? g->id : g->dir);
    if (g->id) {
        record_number(&r, objects[g->kind].type);
    } else {
        record_text(&r, g->name);
        record_number(&r, is_listed(inode_find(&core->cache.table, g->dir), g->name));
    }
    record_end(&r);
}

int64_t takeover_hash_own_names(const struct core *core)
{
    const struct fusefs_options *o = core->options;
    const char *control = o->control != FUSEFS_CONTROL_OFF ? o->control_name : "";
    const char *data = o->dir_data ? o->dir_data : "";
    return (int64_t)(hash_bytes(data, strlen(data), hash_bytes(control, strlen(control), 0)) | 1);
}

static void save_mount(struct core *core, struct record_log *log)
{
    int64_t heard_zxid = core->session.heard_zxid;
    struct saved_mount now = { heard_zxid ? heard_zxid : core->notified_zxid,
                               core->session_changes,
                               core->expired_session_id,
                               core->is_read_only,
                               core->takeover->own_names,
                               core->receipts->last_token };
    if (memcmp(&now, &core->takeover->saved, sizeof(now)) != 0) {
        struct record r = record_begin(log, RECORD_MOUNT, 0);
        format_mount(&r, &now);
        record_end(&r);
        core->takeover->saved = now;
    }
}

/* ---- the whole state ------------------------------------------------------------------------- */

static void mark_file(struct hlink *link, void *arg)
{
    struct handle *h = list_entry(link, struct handle, by_fh);
    (void)arg;
    dirty_note(&h->dirty);
    dirty_range_add(&h->draft.unsaved, 0, h->draft.len);
}

void takeover_begin_copy(struct core *core)
{
    core->takeover->round++;
    core->takeover->own_names = takeover_hash_own_names(core);
    /* No real state has this value, so the next save writes a new RECORD_MOUNT. */
    core->takeover->saved.is_read_only = -1;
    inode_scan_begin(&core->cache.table, SCAN_SAVE);
    struct htable_walk walk;
    htable_walk_begin(&core->files, &walk);
    while (htable_walk_step(&core->files, &walk, mark_file, NULL)) {
    }
    list_for_each (l, &core->dirs) {
        dirty_note(&list_entry(l, struct dir_handle, link)->dirty);
    }
    list_for_each (l, &core->locks->all) {
        dirty_note(&list_entry(l, struct lock, link)->dirty);
    }
    list_for_each (l, &core->lockers->all) {
        dirty_note(&list_entry(l, struct locker, link)->dirty);
    }
    list_for_each (l, &core->former_acls->all) {
        dirty_note(&list_entry(l, struct former_acl, link)->dirty);
    }
    core->takeover->first_shared = core->takeover->last_shared;
}

static void mark_inodes(struct core *core, size_t most)
{
    struct inode_table *t = &core->cache.table;
    for (size_t i = 0; i < most && t->scans[SCAN_SAVE]; i++) {
        struct inode *inode = inode_scan_next(t, SCAN_SAVE);
        if (inode->saved_round != core->takeover->round) {
            dirty_note(&inode->dirty);
        }
    }
}

void takeover_save(struct core *core, struct record_log *log, bool is_whole)
{
    struct dirty_set *dirty = &core->cache.table.dirty;
    dirty->is_saved = true;
    if (is_whole) {
        takeover_begin_copy(core);
        dirty_set_clear_gone(dirty);
    }
    mark_inodes(core, is_whole ? SIZE_MAX : core->background->window);
    save_mount(core, log);
    list_for_each (l, &dirty->gone) {
        save_gone(core, log, list_entry(l, struct dirty_gone, link));
    }
    dirty_set_clear_gone(dirty);
    for (int kind = 0; kind < DIRTY_KIND_COUNT; kind++) {
        for (struct list *l; (l = list_pop_front(&dirty->marked[kind])) != NULL;) {
            objects[kind].save(core, log, list_entry(l, struct dirty_mark, link));
            /* Saving an object must not mark it again, or this loop would not end. */
            zk_assert(list_is_empty(l));
        }
    }
}
