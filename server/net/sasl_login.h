/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_SASL_LOGIN_H
#define SERVER_NET_SASL_LOGIN_H

/*
 * One login, by libsasl2, which has the mechanisms: tokens in, tokens out.
 *
 *      new --take(token)--> GOES_ON: an answer, then take the next one
 *                           DONE:    perhaps an answer; the name counts
 *                           FAILED:  the error says why
 *
 * It may wait for a disk or for DNS: Kerberos reads its files, and looks its own host up. So all logins of a process belong
 * to one thread (server/net/sasl_thread.h).
 */
#include <stdbool.h>

#include "common/buf.h"
#include "common/security/sasl_library.h"
#include "server/net/sasl_identity.h"

struct sasl_login;

/* Before the first login; fine to be called again. 0, or -EINVAL after an ERROR line. */
int sasl_login_start_library(void);
/* Whether libsasl2 has the mechanism, which is a package of its own; else an ERROR line names it. */
bool sasl_login_is_possible(const struct sasl_identity *identity);

/* Somebody else logs in here. The identity is borrowed. */
struct sasl_login *sasl_login_new(const struct sasl_identity *identity);
/* NULL is fine. */
void sasl_login_free(struct sasl_login *l);

/* Takes what the other side has said, and appends the answer. *has_answer: an answer may be empty, which is not the same as
 * none. */
enum sasl_outcome sasl_login_take(struct sasl_login *l, const uint8_t *token, size_t len,
                                  struct buf *answer, bool *has_answer);

/* Who it is, as ACLs have it; once DONE. */
const char *sasl_login_name(const struct sasl_login *l);
/* Why it has failed, with the name that was claimed, if any. */
const char *sasl_login_error(const struct sasl_login *l);

#endif
