/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_TICKET_H
#define CLIENT_TICKET_H

/*
 * Manages the Kerberos tickets with which a mount or zkcli logs in to its servers. The module
 * translates the login options into calls of common/security/kerberos_ticket.h. Any thread may call
 * these functions.
 */
#include <stdbool.h>

struct security;

/* Selects the credential cache and, if a keytab is used, sets s->principal to the full principal
 * name. Call it before starting any threads. Returns NULL on success, or an error message that the
 * caller frees. */
char *ticket_begin(struct security *s);
/* Makes sure that there is a valid ticket for the server on the given host, and may block on the
 * KDC. Returns NULL on success, or an error message that the caller frees. */
char *ticket_get(const struct security *s, const char *host);
/* Returns true if there is a valid ticket for the server on the given host. Does not contact the
 * KDC. */
bool ticket_is_valid(const struct security *s, const char *host);
/* Makes this thread's next login use the ticket for the server on the given host. */
void ticket_select(const struct security *s, const char *host);
/* Discards the ticket for the server on the given host. Call it after that server has refused the
 * ticket. */
void ticket_discard(const struct security *s, const char *host);

#endif
