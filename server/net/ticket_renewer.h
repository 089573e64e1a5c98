/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_TICKET_RENEWER_H
#define SERVER_NET_TICKET_RENEWER_H

/*
 * Keeps a valid Kerberos ticket for each of the other members of the ensemble, so that an election
 * does not depend on the KDC. The renewer has its own thread, because logins must not wait for a
 * KDC that does not respond. Call these functions only on the event loop's thread.
 */
#include "server/net/loop.h"
#include "server/net/members.h"
#include "server/net/sasl_identity.h"

struct ticket_renewer;

/* Starts the renewal thread. The arguments are borrowed until ticket_renewer_stop. Returns 0 or
 * -errno. */
int ticket_renewer_start(struct loop *loop, const struct members *members,
                         const struct sasl_identity *identity, struct ticket_renewer **out);
/* Stops the renewal thread and frees r, which may be NULL. Waits for any pending request to the
 * KDC. */
void ticket_renewer_stop(struct ticket_renewer *r);

#endif
