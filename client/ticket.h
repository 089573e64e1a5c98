/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_TICKET_H
#define CLIENT_TICKET_H

/*
 * Kerberos tickets for the servers of a mount or of zkcli: maps their options to
 * common/security/kerberos_ticket.h. Any thread.
 */
#include <stdbool.h>

struct security;

/* Says where the process keeps its tickets, and completes the principal. Before there are threads. NULL, or what is wrong
 * with the key tab, which the caller frees. */
char *ticket_begin(struct security *s);
/* Sees to it that there is a valid ticket for the server on that host; waits for the KDC. NULL, or why there is none, which
 * the caller frees. */
char *ticket_get(const struct security *s, const char *host);
/* Whether there is, without asking anybody. */
bool ticket_is_there(const struct security *s, const char *host);
/* Makes this thread's next login use that ticket. */
void ticket_select(const struct security *s, const char *host);
/* Discards it after the server has refused it. */
void ticket_discard(const struct security *s, const char *host);

#endif
