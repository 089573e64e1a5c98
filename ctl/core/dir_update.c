/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/core/dir_update.h"

#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#include "common/assert.h"

/* Estimated overheads in a multi request. STEP_BYTES is what each operation needs besides its path
 * and data. CREATE_BYTES is what a create needs in addition, not counting the text of its ACL; it
 * leaves room for a stored mode and a short default ACL. */
enum { STEP_BYTES = 48, CREATE_BYTES = 112 };

static void put_mzxid(const struct dir_entry *e, const char *verb, struct buf *out)
{
    if (e->mzxid == 0) {
        buf_printf(out, "%s any ", verb);
    } else {
        buf_printf(out, "%s 0x%" PRIx64 " ", verb, (uint64_t)e->mzxid);
    }
}

static void put_path(const struct dir_update *u, const struct dir_entry *e, struct buf *out)
{
    zk_assert(!strchr(e->path, '\n'));
    if (u->name) {
        buf_printf(out, "%s%s\n", u->name, e->path);
    } else {
        buf_printf(out, "%s\n", e->path[0] ? e->path + 1 : ".");
    }
}

static void put_contents(const struct dir_update *u, const struct dir_entry *e, struct buf *out)
{
    buf_printf(out, "%zu ", buf_readable(&e->bytes));
    put_path(u, e, out);
    buf_append(out, buf_head(&e->bytes), buf_readable(&e->bytes));
    buf_append_str(out, "\n");
}

/* Returns the group that a new entry gets if the update has no `owner` line for it. A new directory
 * inherits the set-gid bit, so the nearest existing ancestor determines the group. */
static gid_t predict_group(const struct dir_update *u, const struct dir_entry *e)
{
    const struct dir_entry *stored = NULL;
    while (!stored && (e = dir_value_find_parent(u->to, e)) != NULL) {
        stored = dir_value_find(u->from, e);
    }
    const struct protection *above = stored ? &stored->protection : &u->parent;
    return above->mode & S_ISGID ? above->group : u->creator.group;
}

/* Returns the mode for an entry that will belong to its creator instead of the wanted owner. If the
 * entry also gets a different group, the group and other users keep only the permissions that both
 * of them had. */
static mode_t narrow_mode(const struct dir_update *u, const struct dir_entry *e)
{
    const struct protection *p = &e->protection;
    mode_t mode = p->mode & 0777;
    if (p->user != u->creator.user) {
        mode |= S_IRUSR | S_IWUSR;
    }
    if (p->group != predict_group(u, e)) {
        mode_t shared = (mode >> 3) & mode & S_IRWXO;
        mode = (mode & S_IRWXU) | shared << 3 | shared;
    }
    return mode;
}

static void put_creation(const struct dir_update *u, const struct dir_entry *e, struct buf *out)
{
    const struct protection *p = &e->protection;
    mode_t mode = p->mode & 0777;
    for (const char *line = p->acl; line && *line; line += strspn(line, "\n")) {
        int len = (int)strcspn(line, "\n");
        buf_printf(out, "acl %.*s\n", len, line);
        line += len;
    }
    /* On a mount without -o posix, one of the ACL entries above already carries the stored
     * owner. */
    bool needs_owner = p->user != DIR_UPDATE_NO_USER && !p->has_metadata;
    if (needs_owner && u->creator.may_set_owners) {
        buf_printf(out, "owner %u %u\n", (unsigned)p->user, (unsigned)p->group);
        mode |= e->is_directory ? p->mode & S_ISGID : 0;
    } else if (needs_owner) {
        mode = narrow_mode(u, e);
    }
    if (e->is_directory) {
        /* The owner must be able to replace the entries later, or to delete an expired copy. */
        buf_printf(out, "mkdir %04o ", (unsigned)(mode | S_IRWXU | (p->mode & S_ISVTX)));
        put_path(u, e, out);
    } else {
        buf_printf(out, "create %04o ", (unsigned)mode);
        put_contents(u, e, out);
    }
}

/* If both versions have the top directory, the update checks that directory first. A concurrent
 * transaction that has changed the directory's mzxid then causes ESTALE and no other error. The
 * deletions come next, children first, because a name may be created again with another type. */
void dir_update_format(const struct dir_update *u, struct buf *out)
{
    zk_assert(u->name || (u->from->count > 0 && u->to->count > 0));
    size_t lines = u->to->count;
    buf_append_str(out, "zkfs-update 1\n");
    bool top_stays = u->from->count > 0 && u->to->count > 0;
    if (top_stays) {
        put_mzxid(&u->from->entries[0], "check", out);
        put_path(u, &u->from->entries[0], out);
    }
    for (size_t i = u->from->count; i-- > 0;) {
        const struct dir_entry *old = &u->from->entries[i];
        if (!dir_value_find(u->to, old)) {
            put_mzxid(old, "delete", out);
            put_path(u, old, out);
            lines++;
        }
    }
    for (size_t i = top_stays ? 1 : 0; i < u->to->count; i++) {
        const struct dir_entry *e = &u->to->entries[i];
        const struct dir_entry *old = dir_value_find(u->from, e);
        if (!old) {
            put_creation(u, e, out);
        } else if (dir_entry_has_same_bytes(old, e)) {
            put_mzxid(old, "check", out);
            put_path(u, e, out);
        } else {
            put_mzxid(old, "set", out);
            put_contents(u, e, out);
        }
    }
    buf_printf(out, "end %zu\n", lines);
}

size_t dir_update_estimate_bytes(const struct dir_value *from, const struct dir_value *to,
                                 size_t top_len)
{
    size_t bytes = 0;
    for (size_t i = 0; i < from->count; i++) {
        const struct dir_entry *old = &from->entries[i];
        /* A directory can need an extra operation, which changes its mzxid. */
        size_t steps = (size_t)old->is_directory + (dir_value_find(to, old) == NULL);
        bytes += steps * (STEP_BYTES + top_len + strlen(old->path));
    }
    for (size_t i = 0; i < to->count; i++) {
        const struct dir_entry *e = &to->entries[i];
        const struct dir_entry *old = dir_value_find(from, e);
        bytes += STEP_BYTES + top_len + strlen(e->path);
        if (!old) {
            bytes += CREATE_BYTES + (e->protection.acl ? strlen(e->protection.acl) : 0);
        }
        if (!old || !dir_entry_has_same_bytes(old, e)) {
            bytes += buf_readable(&e->bytes);
        }
    }
    return bytes;
}
