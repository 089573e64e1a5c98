/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_TICKET_RENEWER_H
#define SERVER_NET_TICKET_RENEWER_H

/*
 * Keeps a valid Kerberos ticket for every other member, so that an election does not depend on the
 * KDC. It has its own thread, because logins must not wait for a KDC that does not respond. Call
 * from the loop thread only.
 */
#include "server/net/loop.h"
#include "server/net/members.h"
#include "server/net/sasl_identity.h"

struct ticket_renewer;

/* The arguments are borrowed until ticket_renewer_stop. 0 or -errno. */
int ticket_renewer_start(struct loop *loop, const struct members *members,
                         const struct sasl_identity *identity, struct ticket_renewer **out);
/* Waits for a pending request to the KDC. Accepts NULL. */
void ticket_renewer_stop(struct ticket_renewer *r);

#endif
