/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/options/acl_option.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "client/security.h"
#include "common/number.h"
#include "common/proto/acl_reader.h"
#include "common/redact.h"
#include "common/xalloc.h"

/* Takes a decimal number of at most max from *text. */
static bool take_number(const char **text, long max)
{
    int64_t number;
    size_t len = strspn(*text, "0123456789");
    *text += len;
    return number_parse_digits(*text - len, len, 10, max, &number);
}

/* Servers accept leading zeros in IPv4 addresses, which inet_pton does not. */
static bool is_ip_range(const char *text)
{
    bool is_v6 = strchr(text, ':') != NULL;
    bool is_valid = true;
    if (is_v6) {
        struct in6_addr address;
        char *bare = xstrndup(text, strcspn(text, "/"));
        is_valid = inet_pton(AF_INET6, bare, &address) == 1;
        text += strlen(bare);
        free(bare);
    }
    for (int i = 0; !is_v6 && is_valid && i < 4; i++) {
        is_valid = (i == 0 || *text++ == '.') && take_number(&text, 255);
    }
    if (is_valid && *text == '/') {
        text++;
        is_valid = take_number(&text, is_v6 ? 128 : 32);
    }
    return is_valid && *text == '\0';
}

/* Returns what the entry's scheme expects of an id, if this one is not that; else NULL. Other
 * schemes may be a server's plugins. */
static const char *find_id_fault(const struct acl_reader *r)
{
    char *id = xstrndup(r->id, r->id_len);
    const char *fault = NULL;
    if (strncmp(r->entry, "ip:", 3) == 0 && !is_ip_range(id)) {
        fault = "expected an address or a network, such as ip:10.0.0.0/24";
    } else if (strncmp(r->entry, "world:", 6) == 0 && strcmp(id, "anyone") != 0) {
        fault = "expected world:anyone";
    }
    free(id);
    return fault;
}

/* Whether the entry seems to be or contain USER:PASSWORD. A generated password can look like a
 * hash, so the mount's own are compared too. */
static bool has_password(const struct acl_reader *r, const struct auth_list *auths)
{
    char *name = xstrndup(r->entry, r->scheme_len + 1 + r->id_len);
    const char *id = name + r->scheme_len + 1;
    bool is_found = acl_reader_has_password(r) || acl_reader_is_masked(r);
    for (size_t i = 0; !is_found && i < auths->count; i++) {
        const char *credentials = auths->entry[i].credentials;
        is_found = strchr(credentials, ':') &&
                   (strcmp(credentials, id) == 0 || strcmp(credentials, name) == 0);
    }
    free(name);
    return is_found;
}

int acl_option_check(const char *acl, const struct security *s, char **error)
{
    struct acl_reader r;
    bool needs_auth = false;
    int status;
    acl_reader_init(&r, acl, strlen(acl));
    while ((status = acl_reader_next(&r)) > 0) {
        needs_auth = needs_auth || strncmp(r.entry, "auth:", 5) == 0;
        if (has_password(&r, &s->auths)) {
            *error = xasprintf("acl=%.*s:...: expected digest:USER:HASH:PERMS, with a hash and not "
                               "the password, or sasl:USER:PERMS; acl=auth::PERMS names the "
                               "mount's own login",
                               (int)r.scheme_len, r.entry);
            return -EINVAL;
        }
        const char *fault = find_id_fault(&r);
        if (fault) {
            *error = xasprintf("acl=%.*s: %s", (int)r.entry_len, r.entry, fault);
            return -EINVAL;
        }
    }
    if (status < 0) {
        char *entry = xstrndup(r.entry, r.entry_len);
        char *shown = redact_unknown(entry, false);
        *error = xasprintf("acl=%s: %s", shown, acl_fault_text(r.fault));
        free(shown);
        free(entry);
        return -EINVAL;
    }
    if (needs_auth && s->auths.count == 0 && !s->has_kerberos && !s->files.key_store.location) {
        *error = xstrdup(
            "acl=auth:...: there is no identity; give auth_file=, tls_cert= or kerberos, too");
        return -EINVAL;
    }
    return 0;
}
