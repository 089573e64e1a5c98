/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/read/perms.h"

#include <string.h>
#include <sys/stat.h>

#include "fusefs/core/base/acl_text.h"
#include "fusefs/core/base/errno_map.h"
#include "fusefs/core/core.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/options/options.h"
#include "transport/auth_file.h"
#include "transport/security.h"

/* "user" of "user:password" and of "user:hash". */
static bool is_same_user(const char *a, const char *b)
{
    size_t len = strcspn(a, ":");
    return len == strcspn(b, ":") && memcmp(a, b, len) == 0;
}

/* "auth" stands for all identities in the ACL of what is to be created. */
static bool may_match(const struct Id *id, const struct auth_list *auths,
                      const struct identity *login)
{
    if (strcmp(id->scheme, "world") == 0 || strcmp(id->scheme, "ip") == 0 ||
        strcmp(id->scheme, "auth") == 0) {
        return true;
    }
    if (strcmp(id->scheme, "sasl") == 0) {
        return login->has_login && (!login->name[0] || strcmp(login->name, id->id) == 0);
    }
    if (strcmp(id->scheme, "x509") == 0) {
        return login->subject[0] && strcmp(login->subject, id->id) == 0;
    }
    bool is_digest = strcmp(id->scheme, "digest") == 0;
    for (size_t i = 0; i < auths->count; i++) {
        const struct auth *auth = &auths->entry[i];
        if (strcmp(auth->scheme, id->scheme) == 0 &&
            (!is_digest || is_same_user(auth->credentials, id->id))) {
            return true;
        }
    }
    return false;
}

/* The ensemble lets this user do everything, if it knows him at all. */
static bool may_be_super(const struct auth_list *auths, const struct identity *login)
{
    if (login->has_login && (login->is_super || strcmp(login->name, "super") == 0)) {
        return true;
    }
    for (size_t i = 0; i < auths->count; i++) {
        if (strcmp(auths->entry[i].scheme, "digest") == 0 &&
            is_same_user(auths->entry[i].credentials, "super:")) {
            return true;
        }
    }
    return false;
}

unsigned perms_granted(const struct ACL_vector *acl, const struct auth_list *auths,
                       const struct identity *login)
{
    unsigned perms = may_be_super(auths, login) ? PERMS_ALL : 0;
    for (int i = 0; i < acl->count; i++) {
        if (may_match(&acl->data[i].id, auths, login)) {
            perms |= (unsigned)acl->data[i].perms;
        }
    }
    return perms;
}

unsigned perms_of_mount(const struct core *core, const struct ACL_vector *acl)
{
    return perms_granted(acl, &core->options->security.auths, &core->identity);
}

mode_t perms_mask_mode(mode_t mode, unsigned perms)
{
    unsigned read = (unsigned)ZOO_PERM_READ;
    unsigned write = (unsigned)ZOO_PERM_WRITE;
    if (S_ISDIR(mode)) {
        write = (unsigned)(ZOO_PERM_CREATE | ZOO_PERM_DELETE);
    }
    if (!(perms & read)) {
        mode &= ~(mode_t)0444;
    }
    if (!(perms & write)) {
        mode &= ~(mode_t)0222;
    }
    return mode;
}

bool perms_are_masked(const struct ACL_vector *acl)
{
    for (int i = 0; i < acl->count; i++) {
        const struct Id *id = &acl->data[i].id;
        const char *colon = strrchr(id->id, ':');
        if (strcmp(id->scheme, "digest") == 0 && colon && strcmp(colon, ":x") == 0) {
            return true;
        }
    }
    return false;
}

int perms_copy_acl(const struct ACL_vector *shown, struct ACL_vector *out)
{
    if (perms_are_masked(shown)) {
        return ZNOAUTH;
    }
    return acl_copy(shown, out) == 0 ? ZOK : ZKC_NO_MEMORY;
}
