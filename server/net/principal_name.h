/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_PRINCIPAL_NAME_H
#define SERVER_NET_PRINCIPAL_NAME_H

/* Derives the name that ACLs use for a client that has authenticated with Kerberos. The name is the
 * client's principal, PRIMARY[/HOST]@REALM, or a shortened form of it. This module performs no
 * I/O. */
#include <stdbool.h>

#include "common/buf.h"

struct auth_to_local;

struct principal_rules {
    const struct auth_to_local *short_names; /* borrowed; if NULL, only the DEFAULT rule applies */
    bool without_host;                       /* the setting kerberos.removeHostFromPrincipal */
    bool without_realm;                      /* the setting kerberos.removeRealmFromPrincipal */
};

/*
 * Appends to out the name that ACLs use for a Kerberos principal. The name consists of the
 * principal's short name, followed by its host and realm unless `rules` removes them. A principal
 * without a realm belongs to default_realm.
 *
 * A principal is appended in full if it has more than two components or no short name. Without
 * auth_to_local rules, a principal of another realm never has a short name, so that a foreign user
 * cannot get the name of a local user.
 */
void principal_name_put(const char *principal, const char *default_realm,
                        struct principal_rules rules, struct buf *out);

#endif
