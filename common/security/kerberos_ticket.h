/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_KERBEROS_TICKET_H
#define COMMON_SECURITY_KERBEROS_TICKET_H

/*
 * Obtains and renews the Kerberos tickets with which this process logs in to servers. The process
 * gets a ticket-granting ticket (TGT) with a keytab or from kinit, and uses the TGT to obtain the
 * service ticket for a GSSAPI login.
 *
 * A TGT that was obtained with a keytab is kept in memory. A TGT from kinit stays in the user's
 * ticket cache, and is renewed there. Each service ticket has a memory cache of its own, so a login
 * never waits for the KDC while its ticket is valid. A ticket is replaced after half of its
 * lifetime, and stays in use until the KDC has issued the replacement.
 *
 * This module is thread-safe. kerberos_ticket_refresh and kerberos_ticket_is_valid may block on
 * DNS.
 */
#include <stdbool.h>
#include <stdint.h>

/* Identifies the client and the service of a Kerberos login. All strings are borrowed. */
struct kerberos_login {
    const char *principal; /* the client, or NULL for the owner of the default ticket cache */
    const char *keytab;    /* the principal's keytab, or NULL for the system's default keytab */
    const char *service;
    const char *host;
    /* Selects which host name is tried first when a service ticket is requested. If true, `host`
     * comes from a configured principal name, and is tried as written before its canonical name. If
     * false, the canonical name is tried first. */
    bool is_host_literal;
};

/* Obtains the tickets that are missing or due for renewal, and blocks while it waits for the KDC.
 * Returns NULL on success, or an error message that the caller frees. After an error, the old
 * ticket may still be valid. If due_s is not NULL, *due_s is set to the number of seconds until the
 * next renewal is due, or to 0 after an error. */
char *kerberos_ticket_refresh(const struct kerberos_login *login, int64_t *due_s);
/* Returns true if a valid service ticket is cached for this login. Does not contact the KDC. */
bool kerberos_ticket_is_valid(const struct kerberos_login *login);
/* Makes this thread's next GSSAPI login use the service ticket. */
void kerberos_ticket_select(const struct kerberos_login *login);
/* Discards a service ticket that the server has refused, for example after a key rotation. */
void kerberos_ticket_discard(const struct kerberos_login *login);

#endif
