/* SPDX-License-Identifier: Apache-2.0 */
/* Produces the output of the diff command. Values are escaped or encoded as in an export file, so
 * they cannot send control characters to a terminal. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/export_acl.h"
#include "cli/subtree.h"

struct diff {
    struct subtree *old;
    struct subtree *new;
    struct buf out;
    bool differs;
};

/* Returns the first line of text, including its newline. */
static struct slice first_line(struct slice text)
{
    const uint8_t *end = memchr(text.data, '\n', slice_size(text));
    return (struct slice){ text.data, end ? (int32_t)(end + 1 - text.data) : text.len };
}

static struct slice last_line(struct slice text)
{
    const uint8_t *end = memrchr(text.data, '\n', slice_size(text) - 1);
    return end ? (struct slice){ end + 1, (int32_t)(text.data + text.len - end - 1) } : text;
}

static struct slice skip(struct slice text, int32_t len)
{
    return (struct slice){ text.data + len, text.len - len };
}

static void put_value(struct buf *out, const char *sign, struct slice data)
{
    buf_append_str(out, sign);
    export_put_data(out, data);
    buf_append_str(out, "\n");
}

static void put_lines(struct buf *out, const char *sign, struct slice text)
{
    for (; text.len > 0; text = skip(text, first_line(text).len)) {
        put_value(out, sign, first_line(text));
    }
}

/* Appends the old and the new value of a znode to out. If both values are text, the leading and
 * trailing lines that they have in common are left out. */
static void put_data_change(struct buf *out, struct slice old, struct slice new)
{
    if (old.len <= 0 || new.len <= 0 || !export_is_text(old) || !export_is_text(new)) {
        put_value(out, "- ", old);
        put_value(out, "+ ", new);
        return;
    }
    while (old.len > 0 && new.len > 0 && slice_eq(first_line(old), first_line(new))) {
        int32_t len = first_line(old).len;
        old = skip(old, len);
        new = skip(new, len);
    }
    while (old.len > 0 && new.len > 0 && slice_eq(last_line(old), last_line(new))) {
        int32_t len = last_line(old).len;
        old.len -= len;
        new.len -= len;
    }
    put_lines(out, "- ", old);
    put_lines(out, "+ ", new);
}

static void put_text(struct buf *out, const char *change, const char *path,
                     const struct export_record *old, const struct export_record *new)
{
    buf_printf(out, "%s %s\n", change, path);
    if (old && new && !slice_eq(old->znode.data, new->znode.data)) {
        put_data_change(out, old->znode.data, new->znode.data);
    }
    if (old && new && !export_acl_is_equal(old->znode.acl, new->znode.acl)) {
        buf_append_str(out, "- \"acl\":");
        export_put_acl(out, old->znode.acl);
        buf_append_str(out, "\n+ \"acl\":");
        export_put_acl(out, new->znode.acl);
        buf_append_str(out, "\n");
    }
}

static void put_json_side(struct buf *out, const char *key, const struct export_record *r)
{
    if (r && !r->is_unreadable) {
        buf_printf(out, ",\"%s\":{", key);
        export_put_data(out, r->znode.data);
        buf_append_str(out, ",\"acl\":");
        export_put_acl(out, r->znode.acl);
        buf_append_str(out, "}");
    }
}

static void print_change(struct diff *d, struct slice relative, const struct export_record *old,
                         const struct export_record *new)
{
    const char *change = !old ? "added" : !new ? "removed" : "changed";
    char *path = subtree_path(d->new, relative);
    buf_reset(&d->out);
    if (d->new->job->cli->has_json) {
        buf_printf(&d->out, "{\"change\":\"%s\",\"path\":", change);
        export_put_string(&d->out, slice_of_str(path));
        put_json_side(&d->out, "old", old);
        put_json_side(&d->out, "new", new);
        buf_append_str(&d->out, "}\n");
    } else {
        put_text(&d->out, change, path, old, new);
    }
    progress_end(&d->new->job->progress);
    fwrite(d->out.data, 1, d->out.len, stdout);
    free(path);
    d->differs = true;
}

static bool check_readable(const struct subtree *s, const struct export_record *r)
{
    if (r->is_unreadable) {
        subtree_warn(s, r->znode.path, "not compared: no permission to read it");
    } else if (!export_acl_is_exact(r->znode.acl)) {
        subtree_warn(s, r->znode.path, SUBTREE_MASKED_NOT_COMPARED);
    }
    return !r->is_unreadable;
}

static enum cli_status compare(void *arg, struct slice path, const struct export_record *old,
                               const struct export_record *new)
{
    struct diff *d = arg;
    if (!old || !new ||
        (check_readable(d->old, old) && check_readable(d->new, new) &&
         (!slice_eq(old->znode.data, new->znode.data) ||
          !export_acl_is_equal(old->znode.acl, new->znode.acl)))) {
        print_change(d, path, old, new);
    }
    return CLI_OK;
}

enum cli_status subtree_diff(struct subtree *old, struct subtree *new)
{
    struct diff d = { .old = old, .new = new };
    enum cli_status status = subtree_join(old, new, compare, &d);
    buf_fini(&d.out);
    return status == CLI_OK && d.differs ? CLI_FAILED : status;
}
