/* SPDX-License-Identifier: Apache-2.0 */
#include "server/runtime/sasl_service.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/xalloc.h"
#include "server/net/ticket_renewer.h"

/* The size of the largest token that libkrb5 produces. DIGEST-MD5 needs only a few hundred
 * bytes. */
enum { TOKEN_BYTES_MAX = 65536 };

/* The state of a client's SASL login. It is created when the client sends its first token, and is
 * kept until the connection closes. */
struct client_login {
    struct sasl_service *service;
    struct client *client;
    struct list by_age;     /* the link in sasl_service.unfinished, until the login ends */
    struct sasl_talk *talk; /* the SASL exchange, or NULL once the login has ended */
    int32_t xid;            /* the xid of the request that is waiting for its reply */
    int64_t deadline_ms;
};

/* ---- the login timeout, which frees the memory of abandoned logins --------------------------- */

static void set_timer(struct sasl_service *all)
{
    struct client_login *oldest =
        list_is_empty(&all->unfinished)
            ? NULL
            : list_entry(all->unfinished.next, struct client_login, by_age);
    if (oldest) {
        loop_timer_set(all->accepting.pool.loop, &all->timer, oldest->deadline_ms);
    } else {
        loop_timer_cancel(all->accepting.pool.loop, &all->timer);
    }
}

static void end_login(struct client_login *l)
{
    if (l->talk) {
        sasl_talk_free(l->talk);
        l->talk = NULL;
        list_remove(&l->by_age);
        set_timer(l->service);
    }
}

static void on_timer(void *arg)
{
    struct sasl_service *s = arg;
    struct client_login *l = list_entry(s->unfinished.next, struct client_login, by_age);
    end_login(l);
    client_conn_drop(l->client->conn, "its SASL login was not finished within %d ms",
                     s->rt->cfg->sessionless_timeout_ms);
}

/* ---- replies to clients ---------------------------------------------------------------------- */

static void answer(struct sasl_service *s, struct client *c, int32_t xid, enum zk_err err,
                   struct slice token, struct vec ids)
{
    struct peer_event ev = { .type = PEER_CLIENT_SASL, .sasl = { c, xid, err, token, ids } };
    runtime_step(s->rt, &ev);
}

static bool is_required(const struct sasl_service *s)
{
    struct wire schemes;
    wire_init(&schemes, s->rt->enforced_schemes.data, s->rt->enforced_schemes.len);
    for (int32_t i = 0; i < s->rt->enforced_scheme_count; i++) {
        if (slice_eq_str(wire_slice(&schemes), "sasl")) {
            return true;
        }
    }
    return false;
}

/* Logs a failed login and replies to the client. The reply has a null token, because the Java
 * client reports a failed authentication only if the token field is present and null. */
static void refuse(struct sasl_service *s, struct client *c, int32_t xid, const char *reason)
{
    s->rt->stats.auth_failed++;
    if (s->rt->cfg->sasl_may_fail && !is_required(s)) {
        client_conn_complain(c->conn, "continuing unauthenticated after the failed SASL login of",
                             reason);
        answer(s, c, xid, ZK_OK, SLICE_NULL, VEC_NULL);
        return;
    }
    client_conn_complain(c->conn, "refusing the SASL login of", reason);
    answer(s, c, xid, is_required(s) ? ZK_SESSION_CLOSED_REQUIRES_AUTH : ZK_AUTH_FAILED, SLICE_NULL,
           VEC_NULL);
}

static bool is_super(const struct config *cfg, const char *name)
{
    bool is = cfg->sasl_super_user && strcmp(name, cfg->sasl_super_user) == 0;
    for (size_t i = 0; i < cfg->sasl_super_users.count; i++) {
        is = is || strcmp(name, cfg->sasl_super_users.entries[i].value) == 0;
    }
    return is;
}

static void accept_login(struct client_login *l, const char *name, struct slice token)
{
    struct sasl_service *s = l->service;
    struct buf ids = BUF_EMPTY;
    int32_t count = 1;
    id_encode(&ids, &(struct id){ slice_of_str("sasl"), slice_of_str(name) });
    if (is_super(s->rt->cfg, name)) {
        id_encode(&ids, &(struct id){ slice_of_str("super"), SLICE_EMPTY });
        count++;
    }
    answer(s, l->client, l->xid, ZK_OK, token,
           (struct vec){ count, { ids.data, (int32_t)ids.len } });
    buf_fini(&ids);
}

/* Replies to the client once the SASL thread has processed the client's token. */
static void on_outcome(void *arg)
{
    struct client_login *l = arg;
    struct sasl_talk *talk = l->talk;
    struct slice token = SLICE_NULL;
    client_conn_resume(l->client->conn, CLIENT_CONN_PAUSE_LOGIN);
    if (talk->has_answer) {
        token = (struct slice){ buf_head(&talk->token), (int32_t)buf_readable(&talk->token) };
    }
    switch (talk->outcome) {
    case SASL_LOGIN_GOES_ON:
        answer(l->service, l->client, l->xid, ZK_OK, token, VEC_NULL);
        return;
    case SASL_LOGIN_DONE:
        accept_login(l, talk->name, token);
        break;
    case SASL_LOGIN_FAILED:
        refuse(l->service, l->client, l->xid, talk->error);
        break;
    }
    end_login(l);
}

/* ---- tokens ---------------------------------------------------------------------------------- */

static struct client_login *begin_login(struct sasl_service *s, struct client *c)
{
    struct client_login *l = xcalloc(1, sizeof(*l));
    l->service = s;
    l->client = c;
    l->talk = sasl_talk_new(&s->accepting, &s->known.clients, on_outcome, l);
    l->deadline_ms = s->rt->loop.now_ms + s->rt->cfg->sessionless_timeout_ms;
    list_push_back(&s->unfinished, &l->by_age);
    set_timer(s);
    c->login = l;
    return l;
}

void sasl_service_on_token(struct sasl_service *s, struct client *c, int32_t xid, struct wire *w)
{
    struct slice token = wire_slice(w);
    struct client_login *l = c->login;
    if (!s->known.clients.service) {
        refuse(s, c, xid, "SASL is not configured (java.security.auth.login.config)");
    } else if (!wire_ok(w) || slice_size(token) > TOKEN_BYTES_MAX) {
        refuse(s, c, xid, "malformed or oversized token");
    } else if (l && !l->talk) {
        refuse(s, c, xid, "this connection has already attempted a login");
    } else {
        l = l ? l : begin_login(s, c);
        l->xid = xid;
        /* Stop reading from the client, because its next requests may need the identity that this
         * token proves. */
        client_conn_pause(c->conn, CLIENT_CONN_PAUSE_LOGIN);
        sasl_talk_say(l->talk, token.data, slice_size(token));
        /* Wipe the token from the receive buffer, so that it cannot appear in a core dump. The
         * server does not read these bytes again. */
        explicit_bzero((uint8_t *)token.data, slice_size(token));
    }
}

void sasl_service_on_close(struct client *c)
{
    struct client_login *l = c->login;
    if (l) {
        end_login(l);
        free(l);
        c->login = NULL;
    }
}

/* ---- starting and stopping ------------------------------------------------------------------- */

static void close_sections(struct sasl_service *s)
{
    login_sections_close(&s->known);
    s->rt->membership.members.logins = NULL;
}

/* Configures how the members of the ensemble authenticate to each other. */
static void set_member_logins(struct sasl_service *s)
{
    const struct config *cfg = s->rt->cfg;
    if (!cfg->quorum_sasl || runtime_is_standalone(s->rt)) {
        return;
    }
    s->between = (struct quorum_auth_config){
        .loop = &s->rt->loop,
        .accepting = &s->accepting,
        .connecting = &s->connecting,
        .server = &s->known.members,
        .learner = cfg->quorum_sasl_learner ? &s->known.self : NULL,
        .is_required = cfg->quorum_sasl_required,
        .told = &s->told[0],
        .told_ours = &s->told[1],
    };
    s->rt->membership.members.logins = &s->between;
}

/* Returns true if libsasl2 has all the mechanisms that the loaded JAAS sections need. */
static bool is_possible(const struct sasl_service *all)
{
    const struct sasl_identity *const sections[] = { &all->known.clients, &all->known.members,
                                                     &all->known.self };
    for (size_t i = 0; i < sizeof(sections) / sizeof(sections[0]); i++) {
        if (sections[i]->service && !sasl_login_is_possible(sections[i])) {
            return false;
        }
    }
    return true;
}

static int start_threads(struct sasl_service *s)
{
    int err = sasl_login_start_library();
    if (err < 0) {
        return err;
    }
    err = is_possible(s) ? sasl_thread_start(&s->accepting, &s->rt->loop) : -EINVAL;
    if (err < 0) {
        return err;
    }
    err = sasl_thread_start(&s->connecting, &s->rt->loop);
    if (err < 0) {
        sasl_thread_stop(&s->accepting);
        return err;
    }
    s->is_open = true;
    return 0;
}

int sasl_service_start(struct sasl_service *s)
{
    list_init(&s->unfinished);
    s->timer = (struct loop_timer){ .fn = on_timer, .arg = s };
    if (!s->rt->cfg->jaas_file) {
        return 0;
    }
    int err = login_sections_open(s->rt->cfg, runtime_is_standalone(s->rt), &s->known);
    if (err < 0) {
        return err;
    }
    set_member_logins(s);
    err = start_threads(s);
    if (err < 0) {
        close_sections(s);
    } else if (s->known.self.is_kerberos) {
        err = ticket_renewer_start(&s->rt->loop, &s->rt->membership.members, &s->known.self,
                                   &s->between.renewer);
    }
    if (err < 0) {
        sasl_service_stop(s);
    }
    return err;
}

void sasl_service_stop(struct sasl_service *s)
{
    if (s->is_open) {
        ticket_renewer_stop(s->between.renewer);
        s->between.renewer = NULL;
        sasl_thread_stop(&s->accepting);
        sasl_thread_stop(&s->connecting);
        close_sections(s);
        s->is_open = false;
    }
}
