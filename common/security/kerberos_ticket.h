/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_KERBEROS_TICKET_H
#define COMMON_SECURITY_KERBEROS_TICKET_H

/*
 * Kerberos tickets for outgoing logins.
 *
 *      keytab, or kinit --> ticket-granting ticket (TGT) --> service ticket --> GSSAPI login
 *
 * A keytab's TGT stays in memory; kinit's stays in the user's cache and is renewed in place. Each
 * service ticket has a memory cache of its own, so a login never waits for the KDC while its ticket
 * is valid. Tickets are replaced after half of their lifetime, and stay in use until the KDC has
 * issued the replacement. Thread-safe. Every function may block on DNS, except for the last.
 */
#include <stdbool.h>
#include <stdint.h>

/* All strings are borrowed. */
struct kerberos_login {
    const char *principal; /* NULL: the owner of the default ticket cache */
    const char *keytab;    /* of the principal; NULL: the system's */
    const char *service;
    const char *host;
    /* The host is part of a configured principal, so it is tried as written before its canonical
     * name. Otherwise the order is the reverse. */
    bool is_host_literal;
};

/* Obtains the tickets that are missing or due for renewal; blocks on the KDC. Returns NULL or an
 * error that the caller frees; the old ticket may still be valid then. *due_s, unless NULL: seconds
 * until the next renewal is due. */
char *kerberos_ticket_refresh(const struct kerberos_login *login, int64_t *due_s);
/* Whether there is a valid service ticket. Does not contact the KDC. */
bool kerberos_ticket_is_valid(const struct kerberos_login *login);
/* Makes this thread's next GSSAPI login use the service ticket. */
void kerberos_ticket_select(const struct kerberos_login *login);
/* Discards a service ticket that the server has refused, for example after a key rotation. */
void kerberos_ticket_discard(const struct kerberos_login *login);

#endif
