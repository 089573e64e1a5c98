/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/sasl_thread.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/security/kerberos_ticket.h"
#include "common/xalloc.h"

/* Wipes and frees the token buffer. A token can prove an identity for some time, so it must not
 * remain in freed memory. */
static void forget_token(struct sasl_talk *talk)
{
    if (talk->token.data) {
        explicit_bzero(talk->token.data, talk->token.cap);
    }
    buf_fini(&talk->token);
}

/* ---- worker thread --------------------------------------------------------------------------- */

static void free_talk(struct sasl_talk *talk)
{
    if (talk->is_refused && talk->identity->is_kerberos) {
        const struct kerberos_login login =
            sasl_identity_kerberos_login(talk->identity, talk->host);
        kerberos_ticket_discard(&login);
    }
    sasl_login_free(talk->login);
    sasl_client_free(talk->client);
    forget_token(talk);
    free(talk->host);
    free(talk);
}

/* Processes a token of an incoming login, in which a client or peer authenticates to this
 * server. */
static void take_accepted(struct sasl_talk *talk, struct buf *answer)
{
    if (!talk->login) {
        talk->login = sasl_login_new(talk->identity);
    }
    talk->outcome = sasl_login_take(talk->login, buf_head(&talk->token), buf_readable(&talk->token),
                                    answer, &talk->has_answer);
    talk->name = sasl_login_name(talk->login);
    snprintf(talk->error, sizeof(talk->error), "%s", sasl_login_error(talk->login));
}

/* Selects the Kerberos ticket for an outgoing login, and contacts the KDC only if there is no valid
 * ticket. On failure, returns false with the reason in talk->error. */
static bool select_ticket(struct sasl_talk *talk, const struct kerberos_login *login)
{
    char *error = kerberos_ticket_is_valid(login) ? NULL : kerberos_ticket_refresh(login, NULL);
    bool ok = !error || kerberos_ticket_is_valid(login);
    if (ok) {
        kerberos_ticket_select(login);
    } else {
        snprintf(talk->error, sizeof(talk->error), "%s", error);
    }
    free(error);
    return ok;
}

/* Creates the SASL client for an outgoing login. On failure, returns NULL with the reason in
 * talk->error. */
static struct sasl_client *begin_client(struct sasl_talk *talk)
{
    const struct sasl_identity *i = talk->identity;
    struct sasl_client_options o = { i->service, i->host, i->user, i->password };
    if (i->is_kerberos) {
        const struct kerberos_login login = sasl_identity_kerberos_login(i, talk->host);
        if (!select_ticket(talk, &login)) {
            return NULL;
        }
        o.host = login.host;
    }
    return sasl_client_begin(&o);
}

/* Processes a token of an outgoing login, in which this server authenticates to a peer. */
static void take_connected(struct sasl_talk *talk, struct buf *answer)
{
    if (!talk->client) {
        talk->client = begin_client(talk);
    }
    if (!talk->client) {
        talk->outcome = SASL_LOGIN_FAILED;
        return;
    }
    talk->outcome = sasl_client_take(talk->client, buf_head(&talk->token),
                                     buf_readable(&talk->token), answer, &talk->has_answer);
    snprintf(talk->error, sizeof(talk->error), "%s", sasl_client_error(talk->client));
}

static void take_token(struct sasl_talk *talk)
{
    struct buf answer = BUF_EMPTY;
    talk->has_answer = false;
    (talk->host ? take_connected : take_accepted)(talk, &answer);
    forget_token(talk);
    talk->token = answer;
}

static bool work(void *arg, struct queue_item *job)
{
    struct sasl_talk *talk = (struct sasl_talk *)job;
    (void)arg;
    if (talk->is_over) {
        free_talk(talk);
        return false;
    }
    /* Skip abandoned logins. While the KDC is unresponsive, logins time out and are retried, and
     * the old attempts must not pile up in this thread. */
    if (!atomic_load(&talk->is_abandoned)) {
        take_token(talk);
    }
    return true;
}

/* ---- event loop thread ----------------------------------------------------------------------- */

static void send_to_end(struct sasl_talk *talk)
{
    talk->is_over = true;
    worker_push(&talk->thread->pool.workers[0], &talk->item);
}

static void on_answered(void *arg, struct queue_item *job)
{
    struct sasl_talk *talk = (struct sasl_talk *)job;
    (void)arg;
    talk->is_with_thread = false;
    if (atomic_load(&talk->is_abandoned)) {
        send_to_end(talk);
    } else {
        talk->fn(talk->arg);
    }
}

int sasl_thread_start(struct sasl_thread *t, struct loop *loop)
{
    t->pool = (struct worker_pool){ .count = 1, .work = work, .on_done = on_answered };
    return worker_pool_start(&t->pool, loop, "zk-sasl");
}

void sasl_thread_stop(struct sasl_thread *t)
{
    struct queue_item *item = worker_pool_stop(&t->pool);
    /* The worker thread has exited, so the logins that it has returned can be freed on this
     * thread. */
    while (item) {
        struct sasl_talk *talk = (struct sasl_talk *)item;
        item = item->next;
        zk_assert(atomic_load(&talk->is_abandoned));
        free_talk(talk);
    }
}

struct sasl_talk *sasl_talk_new(struct sasl_thread *t, const struct sasl_identity *identity,
                                void (*fn)(void *arg), void *arg)
{
    struct sasl_talk *talk = xcalloc(1, sizeof(*talk));
    talk->thread = t;
    atomic_init(&talk->is_abandoned, false);
    talk->identity = identity;
    talk->fn = fn;
    talk->arg = arg;
    return talk;
}

struct sasl_talk *sasl_talk_new_to(struct sasl_thread *t, const struct sasl_identity *identity,
                                   const char *host, void (*fn)(void *arg), void *arg)
{
    struct sasl_talk *talk = sasl_talk_new(t, identity, fn, arg);
    talk->host = sasl_identity_principal_host(host);
    return talk;
}

void sasl_talk_say(struct sasl_talk *talk, const uint8_t *token, size_t len)
{
    zk_assert(!talk->is_with_thread);
    forget_token(talk);
    buf_append(&talk->token, token, len);
    talk->is_with_thread = true;
    worker_push(&talk->thread->pool.workers[0], &talk->item);
}

void sasl_talk_free(struct sasl_talk *talk)
{
    if (talk && talk->is_with_thread) {
        atomic_store(&talk->is_abandoned, true);
    } else if (talk) {
        send_to_end(talk);
    }
}
