/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/control/control.h"

#include <stdlib.h>
#include <string.h>

#include "common/list.h"
#include "common/number.h"
#include "common/xalloc.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/control/control_service.h"
#include "fusefs/core/control/control_update.h"
#include "fusefs/core/core.h"
#include "fusefs/core/notify/invalidation.h"
#include "fusefs/core/notify/notify.h"
#include "fusefs/core/read/background.h"
#include "fusefs/core/stats.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/watch_state.h"
#include "fusefs/options/options.h"

static const struct {
    const char *name;
    enum inode_kind kind;
    bool root_only;
} files[] = {
    { "acl", INODE_CONTROL_ACL, false },
    { "container", INODE_CONTROL_CONTAINER, false },
    { "data", INODE_CONTROL_DATA, false },
    { "ephemeral", INODE_CONTROL_EPHEMERAL, false },
    { "ephemeral-sequential", INODE_CONTROL_EPHEMERAL_SEQUENTIAL, false },
    { "lock", INODE_CONTROL_LOCK, false },
    { "sequential", INODE_CONTROL_SEQUENTIAL, false },
    { "service", INODE_CONTROL_SERVICE, false },
    { "stat", INODE_CONTROL_STAT, false },
    { "ttl", INODE_CONTROL_TTL, false },
    { CONTROL_UPDATE_NAME, INODE_CONTROL_UPDATE, false },
    { "session", INODE_CONTROL_SESSION, true },
    { "stats", INODE_CONTROL_STATS, true },
};

/* The largest TTL that ZooKeeper can encode, in milliseconds. */
#define TTL_MS_MAX INT64_C(0xffffffffff)

enum { FILE_COUNT = sizeof(files) / sizeof(files[0]) };

/* With control=visible, backups include the control directories. If .zk/update were listed there,
 * `rsync --delete` would fail when it restores a backup that lacks the file. */
static bool is_listed(const struct core *core, const struct inode *dir, size_t file)
{
    bool is_root = !dir->parent->parent;
    bool is_walked = core->options->control == FUSEFS_CONTROL_VISIBLE;
    return (is_root || !files[file].root_only) &&
           !(is_walked && files[file].kind == INODE_CONTROL_UPDATE);
}

const char *control_file_name(const struct core *core, const struct inode *dir, size_t index)
{
    for (size_t i = 0; dir->kind == INODE_CONTROL_DIR && i < FILE_COUNT; i++) {
        if (is_listed(core, dir, i) && index-- == 0) {
            return files[i].name;
        }
    }
    return NULL;
}

bool control_is_name(const struct core *core, const struct inode *dir, const char *name)
{
    return dir->kind == INODE_DIR && core->options->control != FUSEFS_CONTROL_OFF &&
           strcmp(name, core->options->control_name) == 0;
}

static struct inode *get_child(struct core *core, struct inode *dir, const char *name,
                               enum inode_kind kind)
{
    list_for_each (l, &dir->children) {
        struct inode *child = list_entry(l, struct inode, sibling);
        if (child->kind == kind && !child->dead && strcmp(inode_name(child), name) == 0) {
            return child;
        }
    }
    char *path = name_join(dir->path, name);
    struct inode *child = inode_add(&core->cache.table, dir, path, kind);
    free(path);
    return child;
}

struct inode *control_get_dir(struct core *core, struct inode *dir)
{
    return dir->dir.control ? dir->dir.control
                            : get_child(core, dir, core->options->control_name, INODE_CONTROL_DIR);
}

int64_t control_ttl_ms(const char *name)
{
    int64_t seconds = 0;
    bool is_valid =
        *name != '0' && number_parse_digits(name, strlen(name), 10, TTL_MS_MAX / 1000, &seconds);
    return is_valid ? seconds * 1000 : 0;
}

struct inode *control_get_file(struct core *core, struct inode *control_dir, const char *name)
{
    if (control_dir->kind == INODE_CONTROL_TTL && control_ttl_ms(name) > 0) {
        return get_child(core, control_dir, name, INODE_CONTROL_TTL_SECONDS);
    }
    if (control_dir->kind != INODE_CONTROL_DIR) {
        return NULL;
    }
    bool is_root = !control_dir->parent->parent;
    for (size_t i = 0; i < FILE_COUNT; i++) {
        if (strcmp(files[i].name, name) == 0 && (is_root || !files[i].root_only)) {
            return get_child(core, control_dir, name, files[i].kind);
        }
    }
    return NULL;
}

/* ---- reports for the I/O layer to print ------------------------------------------------------ */

static void measure(const struct core *core, struct gauges *g)
{
    const struct inode_table *t = &core->cache.table;
    *g = (struct gauges){ .inodes = t->count,
                          .value_bytes = t->value_bytes,
                          .scratch_files = t->memfile_count,
                          .scratch_bytes = t->memfile_bytes,
                          .data_watches = t->watches.data,
                          .child_watches = t->watches.children,
                          .handles = core->files.count,
                          .notifications = core->notifications->count + core->invalidations->count +
                                           (t->scans[SCAN_FORGET] != NULL),
                          .requests = core->pending_requests + background_count(core) };
}

struct report *control_report(struct core *core, struct inode *file)
{
    struct report *report = xcalloc(1, sizeof(*report));
    if (file->kind == INODE_CONTROL_STAT) {
        report->of = REPORT_OF_STAT;
        report->stat = inode_owner(file)->stat;
    } else if (file->kind == INODE_CONTROL_SESSION) {
        report->of = REPORT_OF_SESSION;
    } else {
        report->of = REPORT_OF_STATS;
        report->stats = core->stats;
        measure(core, &report->gauges);
        control_service_measure(core, &report->gauges);
    }
    return report;
}
