/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_TICKET_H
#define CLIENT_TICKET_H

/*
 * Kerberos tickets for the servers of a mount or of zkcli: maps their options to
 * common/security/kerberos_ticket.h. Any thread.
 */
#include <stdbool.h>

struct security;

/* Selects the credential cache and completes the principal. Call before starting threads. Returns NULL, or an error
 * about the keytab, which the caller frees. */
char *ticket_begin(struct security *s);
/* Ensures a valid ticket for the server on that host; blocks on the KDC. Returns NULL, or an error that the caller frees. */
char *ticket_get(const struct security *s, const char *host);
/* Whether there is a valid ticket. Does not contact the KDC. */
bool ticket_is_valid(const struct security *s, const char *host);
/* Makes this thread's next login use that ticket. */
void ticket_select(const struct security *s, const char *host);
/* Discards it after the server has refused it. */
void ticket_discard(const struct security *s, const char *host);

#endif
