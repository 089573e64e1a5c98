/* SPDX-License-Identifier: Apache-2.0 */
#include "client/base/acl_metadata.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/acl_text.h"
#include "common/try_alloc.h"

bool acl_entry_is_metadata(const struct ACL *entry)
{
    return metadata_is_entry(entry->id.scheme, entry->id.id);
}

/* Returns the next metadata entry (if is_metadata) or the next permission entry (otherwise), or
 * NULL at the end of the ACL. The search starts at index *at and advances it. */
static const struct ACL *next_entry(const struct ACL_vector *acl, bool is_metadata, int *at)
{
    while (acl && *at < acl->count) {
        const struct ACL *entry = &acl->data[(*at)++];
        if (acl_entry_is_metadata(entry) == is_metadata) {
            return entry;
        }
    }
    return NULL;
}

struct metadata acl_metadata(const struct ACL_vector *acl)
{
    int at = 0;
    const struct ACL *entry = next_entry(acl, true, &at);
    if (!entry || next_entry(acl, true, &at)) {
        return (struct metadata){ .state = entry ? METADATA_INVALID : METADATA_NONE };
    }
    return metadata_parse(entry->id.id, entry->perms);
}

static bool has_same_part(const struct ACL_vector *a, const struct ACL_vector *b, bool is_metadata)
{
    for (int i = 0, k = 0;;) {
        const struct ACL *x = next_entry(a, is_metadata, &i);
        const struct ACL *y = next_entry(b, is_metadata, &k);
        if (!x || !y) {
            return !x && !y;
        }
        const char *end = is_metadata ? ":" : "";
        size_t len = strcspn(x->id.id, end);
        if (x->perms != y->perms || strcmp(x->id.scheme, y->id.scheme) != 0 ||
            len != strcspn(y->id.id, end) || strncmp(x->id.id, y->id.id, len) != 0) {
            return false;
        }
    }
}

bool acl_has_same_grants(const struct ACL_vector *a, const struct ACL_vector *b)
{
    return has_same_part(a, b, false);
}

bool acl_has_same_metadata(const struct ACL_vector *a, const struct ACL_vector *b)
{
    return has_same_part(a, b, true);
}

static void append_part(struct ACL_vector *to, const struct ACL_vector *from, bool is_metadata)
{
    int at = 0;
    for (const struct ACL *entry; (entry = next_entry(from, is_metadata, &at)) != NULL;) {
        to->data[to->count++] = *entry;
    }
}

int acl_combine(const struct ACL_vector *grants, const struct ACL_vector *metadata,
                struct ACL_vector *out)
{
    size_t room = (size_t)grants->count + (metadata ? (size_t)metadata->count : 0) + 1;
    struct ACL_vector borrowed = { 0, try_calloc(room, sizeof(struct ACL)) };
    if (!borrowed.data) {
        return -ENOMEM;
    }
    append_part(&borrowed, grants, false);
    append_part(&borrowed, metadata, true);
    struct ACL_vector copy;
    int err = acl_copy(&borrowed, &copy);
    free(borrowed.data);
    if (!err) {
        acl_free(out);
        *out = copy;
    }
    return err;
}

int acl_with_metadata(const struct ACL_vector *grants, const struct metadata *m,
                      struct ACL_vector *out)
{
    if (m->state != METADATA_VALID) {
        return acl_combine(grants, NULL, out);
    }
    char scheme[] = METADATA_SCHEME;
    char id[METADATA_TEXT_SIZE];
    metadata_format(m, id);
    struct ACL entry = { .id = { scheme, id } };
    return acl_combine(grants, &(struct ACL_vector){ 1, &entry }, out);
}
