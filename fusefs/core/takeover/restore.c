/* SPDX-License-Identifier: Apache-2.0 */
/* This file restores the mount's state after a takeover, in two phases. The first phase builds all
 * objects, and has no outside effects. The second phase resumes the work that the objects had in
 * progress. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "common/xalloc.h"
#include "client/base/acl_text.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/base/value.h"
#include "fusefs/core/control/control_create.h"
#include "fusefs/core/control/control_made.h"
#include "fusefs/core/control/control_service.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/commit.h"
#include "fusefs/core/file/deferred_create.h"
#include "fusefs/core/file/former_acl.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/memfile.h"
#include "fusefs/core/file/receipt.h"
#include "fusefs/core/file/unfinished.h"
#include "fusefs/core/file/writeback_timer.h"
#include "fusefs/core/lock/lock.h"
#include "fusefs/core/lock/lockers.h"
#include "fusefs/core/notify/invalidation.h"
#include "fusefs/core/notify/notify.h"
#include "fusefs/core/notify/poll.h"
#include "fusefs/core/ops/dir_handle.h"
#include "fusefs/core/ops/ops.h"
#include "fusefs/core/read/background.h"
#include "fusefs/core/read/inherit.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/read/tree_watch.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/takeover/format.h"
#include "fusefs/core/takeover/load.h"
#include "fusefs/core/takeover/takeover.h"
#include "fusefs/core/tree/listing.h"
#include "fusefs/core/tree/times.h"
#include "fusefs/options/options.h"

struct restore {
    struct core *core;
    struct saved_state state;
    bool is_damaged;
    bool has_new_names; /* the option control_name or dir_data may have changed */
};

/* Marks the saved state as damaged if the condition is false. Returns the condition. */
static bool expect(struct restore *x, bool condition)
{
    x->is_damaged = x->is_damaged || !condition;
    return condition;
}

static struct saved_object *find(struct restore *x, enum record_type type, uint64_t id)
{
    struct saved_object *o = saved_state_find(&x->state, type, id);
    return expect(x, o && o->record.at) ? o : NULL;
}

static void *find_restored(struct restore *x, enum record_type type, uint64_t id)
{
    const struct saved_object *o = find(x, type, id);
    return o && expect(x, o->restored) ? o->restored : NULL;
}

/* Returns a new reference to the saved value with this id. Returns NULL if the id is 0 or the value
 * is missing. */
static struct value *get_value(struct restore *x, uint64_t id)
{
    struct saved_object *o = id ? find(x, RECORD_VALUE, id) : NULL;
    if (o && !o->value) {
        size_t len = 0;
        const void *bytes = record_bytes(&o->record, NULL, &len);
        o->value = value_new(bytes, len, 0, 0);
        xalloc_check(o->value != NULL);
        expect(x, !o->record.is_damaged);
    }
    return o ? value_ref(o->value) : NULL;
}

/* Copies the saved bytes into a draft (write buffer) whose length has already been restored. */
static void build_draft(struct restore *x, const struct saved_object *o, struct draft *draft)
{
    if (!expect(x, draft->len <= o->bytes.len && draft->doubt.len <= draft->len)) {
        draft->len = 0;
    }
    if (!expect(x, receipt_restore(x->core, draft))) {
        draft->receipt.number = 0;
    }
    draft->data = draft->len > 0 ? xmemdup(o->bytes.data, draft->len) : NULL;
    draft->cap = draft->len;
}

/* ---- building -------------------------------------------------------------------------------- */

static void build_memfile(struct restore *x, const struct saved_object *o, struct inode *inode,
                          const char *acl)
{
    struct core *core = x->core;
    struct memfile *s = inode->memfile;
    s->inode = inode;
    build_draft(x, o, &s->draft);
    expect(x, s->appended_at >= -1 && s->appended_at <= (ssize_t)s->draft.len);
    s->has_maker = s->maker != 0;
    s->used_ms = core->now.ms;
    expect(x, !acl || acl_parse(acl, strlen(acl), &s->acl) == 0);
    list_push_back(&core->creates->files, &s->link);
    core->cache.table.memfile_bytes += s->draft.cap + MEMFILE_OVERHEAD_BYTES;
    core->cache.table.memfile_count++;
    inode->perms_known = true;
    inode->perms = PERMS_ALL;
}

static void build_inheritance(struct core *core, struct inode *dir, const char *text)
{
    struct ACL_vector acl = { 0, NULL };
    if (acl_parse(text, strlen(text), &acl) == 0) {
        inherit_learn(core, dir, &acl);
    }
    acl_free(&acl);
}

/* The previous daemon may not have read the modes. Its files keep the default that it has shown,
 * instead of mode 0, until their ACLs have been read. A directory's ACL is read anyway. */
static void assume_default_mode(struct inode *inode)
{
    if (inode_is_znode(inode) && inode->stat_known &&
        inode->metadata.stored.state == METADATA_UNKNOWN) {
        inode->metadata.stored = (struct metadata){ .state = METADATA_NONE };
        inode->perms_known = inode->perms_known && inode->kind == INODE_DIR;
    }
}

static struct inode *add_inode(struct core *core, struct inode *parent, uint64_t ino,
                               const struct node_head *head)
{
    struct inode_table *t = &core->cache.table;
    uint64_t next_ino = t->next_ino > ino ? t->next_ino : ino + 1;
    char *path = name_join(parent->path, head->name);
    t->next_ino = ino;
    struct inode *inode = inode_add(t, parent, path, head->kind);
    t->next_ino = next_ino;
    free(path);
    if (head->kind == INODE_CONTROL_DATA && !inode_is_control(parent) && !head->is_dead) {
        parent->dir.data_file = inode;
    }
    if (head->is_dead) {
        inode_kill(t, inode);
    }
    return inode;
}

/* Builds the inode of a saved object, after building its ancestors. The inode stays referenced
 * until the end of the restore. */
static void build_node(struct restore *x, struct saved_object *o)
{
    struct inode_table *t = &x->core->cache.table;
    struct record r = o->record;
    struct node_head head = { 0 };
    if (o->is_visited || !expect(x, r.at)) {
        return;
    }
    o->is_visited = true;
    format_node_head(&r, &head);
    struct inode *inode = t->root;
    if (r.id != INODE_ROOT) {
        struct saved_object *parent = find(x, RECORD_NODE, head.parent);
        if (parent) {
            build_node(x, parent);
        }
        if (!expect(x, parent && parent->restored && head.name)) {
            return;
        }
        inode = add_inode(x->core, parent->restored, r.id, &head);
    }
    o->restored = inode_ref(inode);
    inode_set_stat(t, inode, &head.stat);
    inode->perms_known = head.is_refused || head.has_perms;
    inode->perms = head.has_perms ? head.perms : 0;
    inode->times = head.has_times ? xcalloc(1, sizeof(*inode->times)) : NULL;
    inode->memfile = head.has_memfile ? xcalloc(1, sizeof(*inode->memfile)) : NULL;
    expect(x, head.has_memfile || !memfile_is(inode));
    inode->dir.listing = o->names ? listing_ref(o->names) : NULL;
    format_node(&r, inode, &o->poll_state);
    if (inode->memfile) {
        build_memfile(x, o, inode, head.acl);
    } else if (head.acl) {
        build_inheritance(x->core, inode, head.acl);
    }
    if (!x->core->options->posix) {
        assume_default_mode(inode);
    }
    /* If this daemon has different credentials than the previous one, do not put the saved value of
     * an existing znode into the cache. An open file still has its own reference to its value. The
     * value of a deleted file is restored, because that file can be reached only through its open
     * descriptors. */
    if (!x->core->takeover->has_other_login || head.is_dead) {
        inode->value = get_value(x, head.value);
    }
    if (inode->value) {
        inode->value->mzxid = head.stat.mzxid;
        inode->value->version = head.stat.version;
        t->value_bytes += inode->value->len;
        cache_touch_value(&x->core->cache, inode);
    }
    /* Assume that the kernel has used the listing, because this flag is not saved. */
    inode->dir.is_listing_used = true;
    inode->dir.deletions.cversion = head.stat.cversion;
    if (head.arming >= SAVED_ARMED) {
        inode->watch.below = head.arming == SAVED_ARMED ? WATCH_ARMED : WATCH_ARMED_MANY;
    }
    if (head.arming == SAVED_ARMED_MANY && !inode->dir.is_quiet) {
        /* The rescan of a large directory (rescan.h) depends on this flag. */
        inode_need_tree_watch(inode)->is_requested = true;
    }
    expect(x, !r.is_damaged);
}

/* Arranges that the next new handle gets `id` as its fh. Returns the highest fh in use, which the
 * caller must put back into core->last_fh afterwards. */
static uint64_t begin_fh(struct core *core, uint64_t id)
{
    uint64_t last_fh = core->last_fh > id ? core->last_fh : id;
    core->last_fh = id - 1;
    return last_fh;
}

/* Raises the counter that numbers the file locks to at least this saved number, so that later locks
 * get greater numbers. */
static void note_lock_number(struct core *core, uint64_t number)
{
    if (number > core->lockers->count) {
        core->lockers->count = number;
    }
}

static void build_locker(struct restore *x, struct saved_object *o)
{
    struct locker *locker = lockers_add(x->core, (pid_t)(o->record.id - 1));
    format_locker(&o->record, locker);
    for (int kind = 0; kind < LOCKER_KIND_COUNT; kind++) {
        note_lock_number(x->core, locker->last[kind]);
    }
    expect(x, !o->record.is_damaged);
}

static void build_file(struct restore *x, struct saved_object *o)
{
    struct core *core = x->core;
    struct record r = o->record;
    struct file_head head = { 0 };
    format_file_head(&r, &head);
    struct inode *inode = find_restored(x, RECORD_NODE, head.inode);
    struct inode *node = find_restored(x, RECORD_NODE, head.node);
    if (!inode || !node) {
        return;
    }
    uint64_t last_fh = begin_fh(core, r.id);
    struct handle *h = handle_new(core, inode, node, head.is_writable ? O_RDWR : O_RDONLY, 0);
    core->last_fh = last_fh;
    inode->open->poll_state = saved_state_find(&x->state, RECORD_NODE, head.inode)->poll_state;
    o->restored = h;
    format_file(&r, h);
    /* This cause is logged if the file's close had already failed in the previous daemon. */
    h->commit.cause = CAUSE_BEFORE_TAKEOVER;
    note_lock_number(core, h->reader.last_lock);
    handle_note_writer(h);
    build_draft(x, o, &h->draft);
    h->value = get_value(x, head.value);
    if (h->value) {
        h->value->mzxid = head.mzxid;
        h->value->version = head.version;
    }
    if (head.sent_value) {
        value_unref(get_value(x, head.sent_value));
        expect(x, h->commit.sent.len <= h->draft.len || h->draft.base != DRAFT_APPENDS);
    }
    value_unref(get_value(x, head.service_value));
    control_resume_build(h, head.stage, head.is_released);
    expect(x, !r.is_damaged);
}

static void build_dir(struct restore *x, struct saved_object *o)
{
    struct core *core = x->core;
    struct dir_head head = { 0 };
    format_dir_head(&o->record, &head);
    struct inode *dir = find_restored(x, RECORD_NODE, head.dir);
    struct saved_object *names = head.listing ? find(x, RECORD_LISTING, head.listing) : NULL;
    if (!dir) {
        return;
    }
    if (names && !names->names) {
        names->names = saved_state_read_names(&names->record);
    }
    uint64_t last_fh = begin_fh(core, o->record.id);
    struct dir_handle *d = dir_handle_new(core, dir);
    xalloc_check(d != NULL);
    core->last_fh = last_fh;
    listing_unref(d->names);
    d->names = names ? listing_ref(names->names) : NULL;
    format_dir(&o->record, d);
    expect(x, !o->record.is_damaged && !(names && names->record.is_damaged));
}

static void check_lock(struct restore *x, struct saved_object *o)
{
    struct record r = o->record;
    struct lock_head head = { 0 };
    format_lock_head(&r, &head);
    find_restored(x, RECORD_NODE, head.inode);
    expect(x, !head.fh || (find_restored(x, RECORD_FILE, head.fh) && head.names[LOCK_FORM_KAZOO]));
    expect(x, !r.is_damaged && head.queue && head.guid && strlen(head.guid) < LOCK_GUID_SIZE);
}

static void build_mount(struct restore *x, struct saved_object *o)
{
    struct saved_mount m = { 0 };
    format_mount(&o->record, &m);
    x->core->notified_zxid = m.heard_zxid;
    x->core->session_changes = m.session_changes;
    x->core->expired_session_id = m.expired_session_id;
    x->core->is_read_only = m.is_read_only;
    x->core->receipts->last_token = m.last_token;
    x->has_new_names = m.own_names != takeover_hash_own_names(x->core);
}

/* ---- resuming -------------------------------------------------------------------------------- */

static struct node_head head_of(const struct saved_object *o)
{
    struct record r = o->record;
    struct node_head head = { 0 };
    format_node_head(&r, &head);
    return head;
}

static void resume_create(struct restore *x, struct saved_object *o)
{
    struct inode *inode = o->restored;
    if (memfile_is_new(inode)) {
        const struct node_head head = head_of(o);
        deferred_create_resume(x->core, inode, head.create_flags, head.is_create_sent);
    }
}

static void resume_file(struct restore *x, struct saved_object *o)
{
    struct handle *h = o->restored;
    struct file_head head = { 0 };
    format_file_head(&o->record, &head);
    if (head.sent_value) {
        commit_resume(h, get_value(x, head.sent_value), head.sent_guard);
    }
    if (h->poll && h->poll->kernel_id) {
        /* Wake the poll, so that the kernel polls again and gives this daemon a poll handle. */
        action_add(x->core,
                   &(struct action){ .kind = ACTION_WAKE_POLL, .number = h->poll->kernel_id });
    }
    append_writeback_note(h);
    control_resume(h, head.stage, head.is_released);
    if (!head.is_released) {
        struct value *service_value = get_value(x, head.service_value);
        control_service_resume(x->core, h->inode, head.service, service_value);
        value_unref(service_value);
        return;
    }
    if (!h->ops) {
        commit_release(h);
    }
    handle_release(h);
}

static void resume_lock(struct restore *x, struct saved_object *o)
{
    struct core *core = x->core;
    struct lock_head head = { 0 };
    struct lock *l = xcalloc(1, sizeof(*l));
    format_lock_head(&o->record, &head);
    format_lock(&o->record, l);
    l->inode = inode_ref(find_restored(x, RECORD_NODE, head.inode));
    l->handle = head.fh ? handle_from_fh(core, head.fh) : NULL;
    l->queue = xstrdup(head.queue);
    snprintf(l->sm.guid, sizeof(l->sm.guid), "%s", head.guid);
    for (int i = 0; i < LOCK_FORM_COUNT; i++) {
        l->sm.names[i] = head.names[i] ? xstrdup(head.names[i]) : NULL;
    }
    lock_resume(core, l, head.is_downgrading);
}

/* Queues the notifications that the previous daemon had not delivered. The deletion of an inode
 * must be reported after its creation and after the deletions of its children, but before the
 * creation of a new inode with the same name. The function therefore goes through the inodes three
 * times. */
static void resume_notifications(struct restore *x)
{
    const struct saved_state *s = &x->state;
    for (size_t i = 0; i < 3 * s->count; i++) {
        size_t pass = i / s->count;
        const struct saved_object *o =
            s->objects[pass == 1 ? s->count - 1 - i % s->count : i % s->count];
        struct inode *inode = o->record.type == RECORD_NODE ? o->restored : NULL;
        if (inode && inode->dead == (pass < 2)) {
            unsigned wanted = pass == 1 ? UNDELIVERED_DELETE : ~(unsigned)UNDELIVERED_DELETE;
            notify_resume(x->core, inode, head_of(o).undelivered & wanted);
        }
    }
}

/* Invalidates the kernel's entry for a name that has no inode, because the kernel may have cached
 * the name as absent with no expiry. */
static void invalidate_name(struct core *core, struct inode *dir, const char *name)
{
    struct inode_table *t = &core->cache.table;
    if (!name || inode_find_child(t, dir, name)) {
        return;
    }
    struct inode *child = inode_ref(inode_get_child(t, dir, name, INODE_FILE));
    inode_kill(t, child);
    invalidation_add(core, child, STALE_ENTRY);
    core_unref(core, child);
}

static void resume_node(struct restore *x, struct saved_object *o)
{
    struct core *core = x->core;
    struct inode *inode = o->restored;
    times_resume(&core->cache.table, inode);
    if (inode->dead) {
        return;
    }
    const struct node_head head = head_of(o);
    if (head.is_sweeping) {
        control_forsake(core, inode, NULL, false);
    }
    if (x->has_new_names && inode->kind == INODE_DIR && inode->dir.has_negative_entries) {
        if (!inode->dir.control) {
            invalidate_name(core, inode, core->options->control_name);
        }
        if (!inode->dir.data_file) {
            invalidate_name(core, inode, core->options->dir_data);
        }
    }
    tree_watch_note_large(core, inode);
    if (head.arming == SAVED_TO_ARM) {
        refetch_note_unarmed(core, inode);
    }
    chmod_resume(core, inode);
    unfinished_finish_if_closed(core, inode);
    if (control_state(inode)->leaving_session_id) {
        control_gone(core, inode, control_state(inode)->leaving_session_id);
    }
    if (inode->stat_known && inode->kind != INODE_UNKNOWN && inode_local(inode)->writing == 0) {
        cache_write_settled(&core->cache, inode);
    }
    if (inode_is_znode(inode) && (!inode->stat_known || inode->kind == INODE_UNKNOWN)) {
        bool is_awaited = inode->unreported.create || inode->unreported.data;
        if (is_awaited || inode_is_needed(inode)) {
            refetch_listed(core, inode);
        }
    }
    /* A large directory frees the files that the kernel does not know, and would do so before the
     * scan starts. The previous daemon may have kept such a file in order to reread it. */
    if (inode->kind == INODE_FILE && inode->nlookup == 0 && !inode->parent->dir.is_quiet &&
        watch_has_too_many(inode->parent->watch)) {
        background_keep(core, inode);
    }
    /* The previous daemon may have left an invalidation unsent. The background scan repeats the
     * invalidations for znodes whose Stat is known, so only the other inodes need one here. */
    if (!inode_is_znode(inode) || !inode->stat_known) {
        notify_on_change(core, CHANGE_ATTR, inode);
    }
}

static void let_go(struct restore *x, struct saved_object *o)
{
    core_unref(x->core, o->restored);
}

static void for_each(struct restore *x, enum record_type type,
                     void (*fn)(struct restore *x, struct saved_object *o))
{
    for (size_t i = 0; i < x->state.count; i++) {
        if (x->state.objects[i]->record.type == type) {
            fn(x, x->state.objects[i]);
        }
    }
}

static void resume(struct restore *x)
{
    for_each(x, RECORD_NODE, resume_create);
    for_each(x, RECORD_FILE, resume_file);
    for_each(x, RECORD_LOCK, resume_lock);
    /* Treat all locks as possibly lost, because the session may have expired while no daemon was
     * running. */
    lock_on_state(x->core, ZKC_DOUBTFUL);
    resume_notifications(x);
    for_each(x, RECORD_NODE, resume_node);
    for_each(x, RECORD_NODE, let_go);
    background_scan_begin(x->core);
}

static void build_former_acl(struct restore *x, struct saved_object *o)
{
    expect(x, former_acl_restore(x->core, &o->record));
}

bool takeover_restore(struct core *core, const uint8_t *log, size_t len)
{
    struct restore x = { .core = core };
    if (expect(&x, saved_state_load(&x.state, log, len)) && find(&x, RECORD_NODE, INODE_ROOT)) {
        for_each(&x, RECORD_MOUNT, build_mount);
        for_each(&x, RECORD_NODE, build_node);
        for_each(&x, RECORD_FILE, build_file);
        for_each(&x, RECORD_DIR, build_dir);
        for_each(&x, RECORD_LOCK, check_lock);
        for_each(&x, RECORD_LOCKER, build_locker);
        for_each(&x, RECORD_FORMER_ACL, build_former_acl);
    }
    if (!x.is_damaged) {
        resume(&x);
    }
    saved_state_fini(&x.state);
    return !x.is_damaged;
}
