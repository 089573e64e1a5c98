/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/options/layout.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/xalloc.h"
#include "fusefs/options/options.h"

/* The value of lock_dir= in every layout. Locks are kept outside the applications' directories,
 * because an application would mistake an extra child znode for a cluster member. All layouts use
 * the same path, so that they can be combined. */
#define LOCK_DIR "/zkfs/locks"

/* Makes the list of patterns for layout.dirs. The compiler chooses the size of the array, so the
 * list always fits and always ends with NULL. */
#define DIRS(...) ((const char *const[]){ __VA_ARGS__, NULL })

/* The options that one layout sets. A field that is 0 or NULL leaves its option at the default. */
struct layout {
    const char *name;
    const char *const *dirs; /* ends with NULL */
    const char *dir_data;
    int name_max;
    bool excludes_dir_data; /* cancels any dir_data= that another layout sets */
    const char *replacers;  /* added to the default of replacers= */
    const char *scratch;    /* added to the default of scratch= */
    const char *posix_harm; /* why a writable mount with this layout refuses `-o posix` */
};

static const struct layout layouts[] = {
    {
        .name = "clickhouse",
        .dirs = DIRS("/clickhouse/tables/*/*/replicas/*/queue"),
    },
    {
        .name = "dubbo",
        .dirs = DIRS("/dubbo/*/providers", "/dubbo/*/consumers", "/dubbo/*/routers",
                     "/dubbo/*/configurators", "/dubbo/config/*", "/services", "/services/*"),
        .name_max = 255,
    },
    {
        .name = "hbase",
        .dirs = DIRS("/hbase/rs", "/hbase/backup-masters"),
        .dir_data = "_data",
    },
    {
        .name = "kafka",
        .dirs = DIRS("/brokers/topics/*"),
        .dir_data = "_data",
    },
    {
        .name = "patroni",
        .dirs = DIRS("/service/*/members"),
    },
    {
        .name = "solr",
        .dirs = DIRS("/live_nodes", "/configs/*"),
        /* With dir_data=, rsync --delete would erase the value of a configset's own znode,
         * {"trusted":false}. */
        .excludes_dir_data = true,
        /* Solr caches a file by its znode's version, and a recreated znode repeats earlier version
         * numbers. git must therefore update the existing znode when it replaces a file. */
        .replacers = "git",
        .scratch = "*.bak",
        .posix_harm = "a save of security.json could delete and recreate its znode, which turns "
                      "Solr's logins off",
    },
    {
        .name = "spring",
        .dirs = DIRS("/services", "/services/*", "/config", "/config/*"),
    },
    { .name = NULL },
};

static size_t item_len(const char *item)
{
    return strcspn(item, ":\n");
}

/* Returns the item that follows this item in its list, or NULL after the last item. */
static const char *next_item(const char *item)
{
    const char *end = item + item_len(item);
    return *end == '\0' ? NULL : end + 1;
}

static bool has_item(const char *list, const char *item)
{
    size_t len = item_len(item);
    for (const char *at = list; at; at = next_item(at)) {
        if (item_len(at) == len && memcmp(at, item, len) == 0) {
            return true;
        }
    }
    return false;
}

static void set_text(char **field, char *take)
{
    free(*field);
    *field = take;
}

static void add_item(char **list, const char *item)
{
    if (!*list) {
        *list = xstrdup(item);
    } else if (!has_item(*list, item)) {
        set_text(list, xasprintf("%s:%s", *list, item));
    }
}

static char *describe_unknown(const char *item)
{
    struct buf text = BUF_EMPTY;
    buf_printf(&text, "layout=%.*s: expected one of %s", (int)item_len(item), item,
               layouts[0].name);
    for (const struct layout *l = layouts + 1; l->name; l++) {
        buf_printf(&text, "|%s", l->name);
    }
    return buf_take_str(&text);
}

static void set_options(struct fusefs_options *o, const struct layout *l)
{
    set_text(&o->lock_dir, xstrdup(LOCK_DIR));
    if (l->name_max) {
        o->name_max = l->name_max;
    }
    if (l->dir_data) {
        set_text(&o->dir_data, xstrdup(l->dir_data));
    }
    if (l->replacers) {
        add_item(&o->replacers, l->replacers);
    }
    if (l->scratch) {
        add_item(&o->scratch, l->scratch);
    }
}

int layout_expand(struct fusefs_options *o, char **error)
{
    char *known = NULL;
    bool excludes_dir_data = false;
    for (const struct layout *l = layouts; l->name; l++) {
        if (has_item(o->layout, l->name)) {
            add_item(&known, l->name);
            set_options(o, l);
            excludes_dir_data = excludes_dir_data || l->excludes_dir_data;
        }
    }
    if (excludes_dir_data) {
        set_text(&o->dir_data, NULL);
    }
    for (const char *item = o->layout; item; item = next_item(item)) {
        if (!has_item(known, item)) {
            *error = describe_unknown(item);
            free(known);
            return -EINVAL;
        }
    }
    set_text(&o->layout, known);
    return 0;
}

void layout_add_dirs(struct fusefs_options *o)
{
    for (const struct layout *l = layouts; l->name; l++) {
        if (!has_item(o->layout, l->name)) {
            continue;
        }
        for (const char *const *dir = l->dirs; *dir; dir++) {
            add_item(&o->dirs, *dir);
        }
    }
}

char *layout_find_posix_conflict(const char *list)
{
    for (const struct layout *l = layouts; l->name; l++) {
        if (l->posix_harm && has_item(list, l->name)) {
            return xasprintf("layout=%s refuses posix on a writable mount: %s; leave posix out, "
                             "or mount with ro",
                             l->name, l->posix_harm);
        }
    }
    return NULL;
}

static void print_layout(const struct layout *l, struct buf *out)
{
    static const char new_line[] = "\n              ";
    enum { DIRS_PER_LINE = 3 };
    buf_printf(out, "  %-12sdirs=%s", l->name, l->dirs[0]);
    for (size_t i = 1; l->dirs[i]; i++) {
        buf_append_str(out, ":");
        if (i % DIRS_PER_LINE == 0) {
            buf_printf(out, "%s     ", new_line);
        }
        buf_append_str(out, l->dirs[i]);
    }
    if (l->name_max) {
        buf_printf(out, "%sname_max=%d", new_line, l->name_max);
    }
    if (l->dir_data) {
        buf_printf(out, "%sdir_data=%s", new_line, l->dir_data);
    }
    if (l->replacers) {
        buf_printf(out, "%sadds %s to replacers=", new_line, l->replacers);
    }
    if (l->scratch) {
        buf_printf(out, "%sadds %s to scratch=", new_line, l->scratch);
    }
    if (l->excludes_dir_data) {
        buf_printf(out, "%sdrops the dir_data= of other layouts", new_line);
    }
    if (l->posix_harm) {
        buf_printf(out, "%srefuses posix without ro", new_line);
    }
    buf_append_str(out, "\n");
}

void layout_help(struct buf *out)
{
    buf_append_str(out, "\nlayouts (each sets lock_dir=" LOCK_DIR
                        ", on which all mounts must agree):\n");
    for (const struct layout *l = layouts; l->name; l++) {
        print_layout(l, out);
    }
}
