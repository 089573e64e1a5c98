/* SPDX-License-Identifier: Apache-2.0 */
/* Authentication and authorization of HTTP requests. */
#include "server/runtime/admin/admin_internal.h"

#include <string.h>

struct vec admin_identify(const struct admin *admin, const char *user, const char *password,
                          struct buf *bytes)
{
    int32_t count = 0;
    if (user) {
        struct buf proof = BUF_EMPTY;
        buf_printf(&proof, "%s:%s", user, password);
        auth_check(&admin->rt->auth, slice_of_str("digest"),
                   (struct slice){ proof.data, (int32_t)proof.len }, bytes, &count);
        buf_fini(&proof);
    }
    return (struct vec){ count, { bytes->data, (int32_t)bytes->len } };
}

/* Compares two digest ids, USER:HASH. */
static enum login_state compare_digest(struct slice own, struct slice known)
{
    const uint8_t *colon = memchr(own.data, ':', slice_size(own));
    size_t prefix = colon ? (size_t)(colon - own.data) + 1 : slice_size(own);
    if (slice_size(known) < prefix || memcmp(own.data, known.data, prefix) != 0) {
        return LOGIN_UNVERIFIED;
    }
    return slice_eq(own, known) ? LOGIN_VERIFIED : LOGIN_WRONG_PASSWORD;
}

static enum login_state stronger(enum login_state a, enum login_state b)
{
    return a > b ? a : b;
}

/* The digest id among the results of admin_identify, or null. */
static struct slice digest_of(struct vec ids)
{
    struct wire w;
    wire_init_vec(&w, ids);
    for (int32_t i = 0; i < ids.count; i++) {
        struct id id;
        id_decode(&w, &id);
        if (slice_eq_str(id.scheme, "digest")) {
            return id.id;
        }
    }
    return SLICE_NULL;
}

static enum login_state compare_with_editors(const struct admin *admin, struct slice own)
{
    enum login_state state = LOGIN_UNVERIFIED;
    for (const char *at = admin->rt->cfg->admin_editors; at && *at; at += strspn(at, ", ")) {
        struct slice editor = { (const uint8_t *)at, (int32_t)strcspn(at, ", ") };
        state = stronger(state, compare_digest(own, editor));
        at += editor.len;
    }
    return state;
}

/* Any password proves some id of the scheme digest; which of them count here is configured. */
bool admin_is_editor(const struct admin *admin, struct vec ids)
{
    struct slice own = digest_of(ids);
    return !slice_is_null(own) && compare_with_editors(admin, own) == LOGIN_VERIFIED;
}

enum login_state admin_check_login(const struct admin *admin, struct vec ids, struct vec acl)
{
    struct slice own = digest_of(ids);
    if (slice_is_null(own)) {
        return LOGIN_UNVERIFIED;
    }
    enum login_state state =
        stronger(compare_with_editors(admin, own),
                 compare_digest(own, slice_of_str(admin->rt->auth.super_digest)));
    struct wire w;
    wire_init_vec(&w, acl);
    for (int32_t i = 0; i < acl.count; i++) {
        struct acl entry;
        acl_decode(&w, &entry);
        if (slice_eq_str(entry.scheme, "digest")) {
            state = stronger(state, compare_digest(own, entry.id));
        }
    }
    return state;
}

static bool is_in_charge(const struct admin *admin, struct vec ids)
{
    const struct data_tree *t = admin->rt->peer->tree;
    struct vec acl = data_tree_acl(t, data_tree_find(t, slice_of_str("/")));
    struct wire w;
    wire_init_vec(&w, acl);
    bool may = acl_is_super(ids);
    for (int32_t i = 0; i < acl.count && !may; i++) {
        const uint8_t *at = w.at;
        struct acl entry;
        acl_decode(&w, &entry);
        struct vec alone = { 1, { at, (int32_t)(w.at - at) } };
        may = entry.perms == PERM_ALL && !slice_eq_str(entry.scheme, "world") &&
              acl_permits((struct acl_rules){ 0 }, alone, PERM_ALL, ids);
    }
    return may;
}

/* The ids that the credentials prove. They point into bytes, which must be empty. */
static struct vec identify(const struct admin *admin, const struct admin_credentials *a,
                           struct buf *bytes)
{
    int32_t count = 1;
    if (a->address.ss_family != AF_UNSPEC) {
        struct peer_address address;
        peer_address_of(&a->address, &address);
        auth_put_ip(address.host, bytes);
    } else if (a->subject) {
        put_slice(bytes, slice_of_str("x509"));
        put_slice(bytes, slice_of_str(a->subject));
        if (admin->rt->cfg->x509_super_user &&
            strcmp(a->subject, admin->rt->cfg->x509_super_user) == 0) {
            put_slice(bytes, slice_of_str("super"));
            put_slice(bytes, slice_of_str(a->subject));
            count++;
        }
    } else {
        return admin_identify(admin, a->user, a->password, bytes);
    }
    return (struct vec){ count, { bytes->data, (int32_t)bytes->len } };
}

bool admin_has_full_access(const struct admin *admin, const struct admin_credentials *asker)
{
    struct buf bytes = BUF_EMPTY;
    bool may = is_in_charge(admin, identify(admin, asker, &bytes));
    buf_fini(&bytes);
    return may;
}
