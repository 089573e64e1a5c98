/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/export_acl.h"

#include <stdlib.h>

#include "common/assert.h"
#include "common/proto/export.h"
#include "common/proto/opcode.h"
#include "common/xalloc.h"

/* The digest ids of the entries that mark an ACL as temporary. A server may mask the part of a
 * digest id after the colon as "x". These ids already end in ":x", so masking does not change
 * them. */
static const char *const mark_ids
    [] = { [IMPORT_MARK_CREATED] = "zkcli-import:x", [IMPORT_MARK_UPDATED] = "zkcli-overwrite:x" };

static struct wire entries_of(struct vec acl)
{
    struct wire w;
    wire_init_vec(&w, acl);
    return w;
}

static bool next_entry(struct wire *w, struct acl *entry)
{
    return wire_left(w) > 0 && acl_decode(w, entry);
}

static struct acl make_entry(int32_t perms, const char *scheme, const char *id)
{
    return (struct acl){ perms, slice_of_str(scheme), slice_of_str(id) };
}

/* Parses the POSIX metadata in an ACL entry. The state of the result is METADATA_NONE if the entry
 * is not a metadata entry. */
static struct metadata parse_metadata(struct acl entry)
{
    struct metadata m = { .state = METADATA_NONE };
    if (slice_eq_str(entry.scheme, METADATA_SCHEME)) {
        char *id = xstrndup((const char *)entry.id.data, slice_size(entry.id));
        m = metadata_is_entry(METADATA_SCHEME, id) ? metadata_parse(id, entry.perms) : m;
        free(id);
    }
    return m;
}

static bool is_metadata_entry(struct acl entry)
{
    return parse_metadata(entry).state != METADATA_NONE;
}

/* ---- building -------------------------------------------------------------------------------- */

void acl_builder_reset(struct acl_builder *b)
{
    buf_reset(&b->raw);
    b->count = 0;
}

void acl_builder_add(struct acl_builder *b, struct acl entry)
{
    struct buf scratch = BUF_EMPTY;
    entry = export_normalize_entry(entry, &scratch);
    entry.perms &= PERM_ALL;
    acl_encode(&b->raw, &entry);
    b->count++;
    buf_fini(&scratch);
}

void acl_builder_add_all(struct acl_builder *b, struct vec acl, bool is_metadata)
{
    struct acl entry;
    for (struct wire w = entries_of(acl); next_entry(&w, &entry);) {
        if (is_metadata_entry(entry) == is_metadata) {
            acl_builder_add(b, entry);
        }
    }
}

struct vec acl_builder_vec(const struct acl_builder *b)
{
    return (struct vec){ b->count, { b->raw.data, (int32_t)b->raw.len } };
}

/* ---- comparing ------------------------------------------------------------------------------- */

static bool is_mask_of(struct slice mask, struct slice id)
{
    return mask.len >= 2 && id.len >= mask.len - 1 &&
           memcmp(mask.data + mask.len - 2, ":x", 2) == 0 &&
           memcmp(mask.data, id.data, (size_t)mask.len - 1) == 0;
}

static bool has_same_id(struct acl a, struct acl b)
{
    return slice_eq(a.scheme, b.scheme) &&
           (slice_eq(a.id, b.id) || (slice_eq_str(a.scheme, "digest") &&
                                     (is_mask_of(a.id, b.id) || is_mask_of(b.id, a.id))));
}

static bool contains(struct vec acl, struct acl wanted)
{
    struct acl entry;
    for (struct wire w = entries_of(acl); next_entry(&w, &entry);) {
        if (entry.perms == wanted.perms && has_same_id(entry, wanted)) {
            return true;
        }
    }
    return false;
}

static bool is_subset(struct vec a, struct vec b, bool is_metadata_only)
{
    struct acl entry;
    for (struct wire w = entries_of(a); next_entry(&w, &entry);) {
        if ((!is_metadata_only || is_metadata_entry(entry)) && !contains(b, entry)) {
            return false;
        }
    }
    return true;
}

bool export_acl_is_equal(struct vec a, struct vec b)
{
    return slice_eq(a.raw, b.raw) || (is_subset(a, b, false) && is_subset(b, a, false));
}

bool export_acl_is_subset(struct vec a, struct vec b)
{
    return is_subset(a, b, false);
}

bool export_acl_has_equal_metadata(struct vec a, struct vec b)
{
    return is_subset(a, b, true) && is_subset(b, a, true);
}

static int32_t perms_of(struct vec acl, struct acl identity)
{
    int32_t perms = 0;
    struct acl entry;
    for (struct wire w = entries_of(acl); next_entry(&w, &entry);) {
        perms |= has_same_id(entry, identity) ? entry.perms : 0;
    }
    return perms;
}

bool export_acl_grants_world(struct vec acl, int32_t perms)
{
    return (perms_of(acl, make_entry(0, "world", "anyone")) & perms) == perms;
}

bool export_acl_adds_anonymous_reader(struct vec acl, struct vec a, struct vec b)
{
    if (export_acl_grants_world(a, PERM_READ) || export_acl_grants_world(b, PERM_READ)) {
        return false;
    }
    struct acl entry;
    for (struct wire w = entries_of(acl); next_entry(&w, &entry);) {
        bool is_anonymous = slice_eq_str(entry.scheme, "world") || slice_eq_str(entry.scheme, "ip");
        if (is_anonymous && (entry.perms & ~perms_of(a, entry) & ~perms_of(b, entry) & PERM_READ)) {
            return true;
        }
    }
    return false;
}

bool export_acl_has_auth(struct vec acl)
{
    struct acl entry;
    for (struct wire w = entries_of(acl); next_entry(&w, &entry);) {
        if (slice_eq_str(entry.scheme, "auth")) {
            return true;
        }
    }
    return false;
}

/* ---- temporary ACLs for an import ------------------------------------------------------------ */

struct metadata export_acl_find_metadata(struct vec acl)
{
    struct metadata m = { .state = METADATA_NONE };
    struct acl entry;
    for (struct wire w = entries_of(acl); m.state == METADATA_NONE && next_entry(&w, &entry);) {
        m = parse_metadata(entry);
    }
    return m;
}

/* If the two ACLs store different owners, groups or file types, the appended metadata entry has
 * mode 0 and belongs to root. Only root then has access to the file. */
void acl_builder_add_common_metadata(struct acl_builder *b, struct vec old, struct vec new)
{
    if (export_acl_has_equal_metadata(old, new)) {
        acl_builder_add_all(b, old, true);
        return;
    }
    struct metadata before = export_acl_find_metadata(old);
    struct metadata after = export_acl_find_metadata(new);
    struct metadata both = { .state = METADATA_VALID };
    if (before.state == METADATA_VALID && after.state == METADATA_VALID &&
        before.uid == after.uid && before.gid == after.gid &&
        metadata_has_same_type(&before, &after)) {
        both = before;
        both.mode &= after.mode;
        both.implies_search = before.implies_search && after.implies_search;
    }
    char id[METADATA_TEXT_SIZE];
    metadata_format(&both, id);
    acl_builder_add(b, make_entry(0, METADATA_SCHEME, id));
}

bool acl_builder_add_common_access(struct acl_builder *b, struct vec old, struct vec new)
{
    struct acl world = make_entry(0, "world", "anyone");
    int32_t old_world_perms = perms_of(old, world);
    int32_t new_world_perms = perms_of(new, world);
    bool is_narrower = false;
    struct acl entry;
    for (struct wire w = entries_of(old); next_entry(&w, &entry);) {
        int32_t common = entry.perms & (new_world_perms | perms_of(new, entry));
        is_narrower |= common != entry.perms;
        entry.perms = common;
        if (entry.perms != 0 && !is_metadata_entry(entry)) {
            acl_builder_add(b, entry);
        }
    }
    for (struct wire w = entries_of(new); next_entry(&w, &entry);) {
        entry.perms &= old_world_perms;
        if ((entry.perms & ~(new_world_perms | perms_of(old, entry))) != 0) {
            acl_builder_add(b, entry);
        }
    }
    return is_narrower;
}

void acl_builder_add_owners(struct acl_builder *b, struct vec acl)
{
    struct acl entry;
    for (struct wire w = entries_of(acl); next_entry(&w, &entry);) {
        if (entry.perms == PERM_ALL) {
            acl_builder_add(b, entry);
        }
    }
}

void acl_builder_add_temporary(struct acl_builder *b, enum import_mark mark)
{
    zk_assert(mark != IMPORT_MARK_NONE);
    acl_builder_add(b, make_entry(PERM_ALL, "auth", ""));
    acl_builder_add(b, make_entry(0, "digest", mark_ids[mark]));
}

enum import_mark export_acl_find_mark(struct vec acl)
{
    for (enum import_mark mark = IMPORT_MARK_CREATED; mark <= IMPORT_MARK_UPDATED; mark++) {
        if (contains(acl, make_entry(0, "digest", mark_ids[mark]))) {
            return mark;
        }
    }
    return IMPORT_MARK_NONE;
}
