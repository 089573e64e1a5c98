/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/principal_name.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "server/net/auth_to_local.h"

/* Returns the principal's realm, or default_realm if it names none. Returns NULL if the principal
 * contains more than one "@", which happens when a component has an escaped "@". */
static const char *realm_of(const char *principal, const char *default_realm)
{
    const char *at = strchr(principal, '@');
    return !at ? default_realm : strchr(at + 1, '@') ? NULL : at + 1;
}

/* Returns the principal's short name, which the caller frees, or NULL if it has none. */
static char *short_name(const struct principal_parts *p, const char *default_realm,
                        const struct auth_to_local *rules)
{
    if (rules) {
        return auth_to_local_apply(rules, p, default_realm);
    }
    return strcmp(p->realm, default_realm) == 0 ? xstrdup(p->primary) : NULL;
}

void principal_name_put(const char *principal, const char *default_realm,
                        struct principal_rules rules, struct buf *out)
{
    size_t len = strcspn(principal, "@");
    const char *realm = realm_of(principal, default_realm);
    char *primary = xstrndup(principal, len);
    char *slash = strchr(primary, '/');
    bool is_plain = realm && !strchr(primary, '\\') && !(slash && strchr(slash + 1, '/'));
    if (slash) {
        *slash = '\0';
    }
    const struct principal_parts parts = { realm, primary, slash ? slash + 1 : NULL };
    char *name = is_plain ? short_name(&parts, default_realm, rules.short_names) : NULL;
    buf_append_str(out, name ? name : principal);
    if (name && parts.host && !rules.without_host) {
        buf_printf(out, "/%s", parts.host);
    }
    bool has_realm = !name && strchr(principal, '@');
    if (!has_realm && !(name && rules.without_realm)) {
        buf_printf(out, "@%s", realm);
    }
    free(name);
    free(primary);
}
