/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/quorum_auth.h"

#include <stdlib.h>
#include <string.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/proto/wire.h"

/* A packet consists of this magic number, a status, and a token that is prefixed with its
 * length. */
static const uint8_t magic[] = { 0x5f, 0x24, 0x35, 0x01, 0x35, 0x01, 0xed, 0xcc };
enum { STATUS_ERROR = -1, STATUS_GOES_ON = 0, STATUS_SUCCESS = 1 };
enum { HEAD_BYTES = 16, TOKEN_BYTES_MAX = 65536 };

/* ---- ending the exchange --------------------------------------------------------------------- */

void quorum_auth_end(struct quorum_auth *l)
{
    if (l->all) {
        loop_timer_cancel(l->all->loop, &l->timer);
    }
    sasl_talk_free(l->talk);
    l->talk = NULL;
}

static void finish(struct quorum_auth *l)
{
    quorum_auth_end(l);
    l->state = QUORUM_AUTH_DONE;
}

static void refuse(struct quorum_auth *l, const char *error)
{
    quorum_auth_end(l);
    l->state = QUORUM_AUTH_REFUSED;
    l->error = error;
}

/* Handles a connecting peer that has not authenticated. The peer is refused if authentication is
 * required, and accepted otherwise. */
static void tolerate_or_refuse(struct quorum_auth *l, const char *error)
{
    if (l->all->is_required) {
        refuse(l, error);
    } else {
        finish(l);
    }
}

static const char no_login[] = "it does not log in by SASL";

static bool has_begun(const struct quorum_auth *l)
{
    return l->talk != NULL;
}

static void on_timeout(void *arg)
{
    struct quorum_auth *l = arg;
    if (!has_begun(l)) {
        tolerate_or_refuse(l, no_login);
    } else {
        refuse(l, l->is_ours ? "it does not answer our SASL login in time"
                             : "its SASL login was not finished in time");
    }
    l->fn(l->arg);
}

/* ---- results from the SASL thread ------------------------------------------------------------ */

static void put_packet(struct buf *out, int32_t status, struct slice token)
{
    buf_append(out, magic, sizeof(magic));
    put_int(out, status);
    put_slice(out, token);
}

static struct slice answer_of(const struct sasl_talk *talk)
{
    return talk->has_answer
               ? (struct slice){ buf_head(&talk->token), (int32_t)buf_readable(&talk->token) }
               : SLICE_NULL;
}

/* Returns true if the HOST in a principal SERVICE/HOST@REALM is the host of an ensemble member. The
 * names are compared as strings, without DNS. Other principals that Kerberos knows must not be
 * accepted as servers. */
static bool is_host_of_member(const struct quorum_config *config, const char *principal)
{
    const char *host = strchr(principal, '/');
    size_t len = host ? strcspn(++host, "@") : 0;
    for (size_t i = 0; host && i < config->server_count; i++) {
        const struct quorum_server *m = &config->servers[i];
        for (size_t k = 0; k < m->address_count; k++) {
            if (strlen(m->addresses[k].host) == len &&
                memcmp(m->addresses[k].host, host, len) == 0) {
                return true;
            }
        }
    }
    return false;
}

static void take_accepted(struct quorum_auth *l)
{
    const struct sasl_talk *talk = l->talk;
    bool is_done = talk->outcome == SASL_LOGIN_DONE;
    const char *why = is_done ? "its principal's host is not a member" : talk->error;
    if (talk->outcome == SASL_LOGIN_GOES_ON) {
        put_packet(l->out, STATUS_GOES_ON, answer_of(talk));
    } else if (is_done &&
               (!talk->identity->is_kerberos || is_host_of_member(*l->config, talk->name))) {
        put_packet(l->out, STATUS_SUCCESS, answer_of(talk));
        finish(l);
    } else {
        if (quiet_may_tell(l->all->told, l->all->loop->now_ms)) {
            log_warn("sasl", "quorum authentication of %s failed%s: %s%s%s", l->peer,
                     l->all->is_required ? "" : ", but is not required", why, is_done ? ": " : "",
                     is_done ? talk->name : "");
        }
        put_packet(l->out, STATUS_ERROR, SLICE_EMPTY);
        tolerate_or_refuse(l, "it has failed to log in by SASL");
    }
}

/* Continues this server's login to a peer, after the SASL thread has processed a token. Whenever
 * this server sends a token, it waits for the peer's reply, because the accepting server sends the
 * last packet. */
static void take_connected(struct quorum_auth *l)
{
    const struct sasl_talk *talk = l->talk;
    if (talk->outcome == SASL_LOGIN_FAILED) {
        if (quiet_may_tell(l->all->told_ours, l->all->loop->now_ms)) {
            log_warn("sasl", "quorum authentication to %s failed: %s", l->peer, talk->error);
        }
        refuse(l, "our SASL login has failed");
    } else if (talk->has_answer) {
        put_packet(l->out, STATUS_GOES_ON, answer_of(talk));
    } else {
        finish(l);
    }
}

static void on_outcome(void *arg)
{
    struct quorum_auth *l = arg;
    (l->is_ours ? take_connected : take_accepted)(l);
    l->fn(l->arg);
}

/* ---- packets --------------------------------------------------------------------------------- */

static void say(struct quorum_auth *l, struct slice token)
{
    sasl_talk_say(l->talk, token.data, slice_size(token));
}

static const char *describe_refusal(const struct quorum_auth *l)
{
    if (l->all->learner->is_kerberos) {
        return "it refuses our SASL login";
    }
    return "it refuses our SASL login: a wrong password, or Apache's 3.9 without fips-mode=false";
}

static void take_packet(struct quorum_auth *l, int32_t status, struct slice token)
{
    if (l->is_ours && status == STATUS_ERROR) {
        l->talk->is_refused = true;
        refuse(l, describe_refusal(l));
    } else if (l->is_ours && status == STATUS_SUCCESS && l->talk->outcome == SASL_LOGIN_DONE) {
        finish(l);
    } else {
        say(l, token);
    }
}

/* Returns true if the bytes received so far match the start of the magic number. */
static bool may_be_packet(const struct buf *in)
{
    size_t len = buf_readable(in) < sizeof(magic) ? buf_readable(in) : sizeof(magic);
    return memcmp(buf_head(in), magic, len) == 0;
}

void quorum_auth_take_end(struct quorum_auth *l)
{
    if (l->state == QUORUM_AUTH_IN_PROGRESS && !has_begun(l)) {
        tolerate_or_refuse(l, no_login);
    }
}

void quorum_auth_take(struct quorum_auth *l, struct buf *in)
{
    if (l->state != QUORUM_AUTH_IN_PROGRESS || (has_begun(l) && l->talk->is_with_thread) ||
        buf_readable(in) == 0) {
        return;
    }
    if (!may_be_packet(in)) {
        if (has_begun(l)) {
            refuse(l, "malformed SASL packet");
        } else {
            tolerate_or_refuse(l, no_login);
        }
        return;
    }
    struct wire w;
    wire_init(&w, buf_head(in), buf_readable(in));
    wire_long(&w);
    int32_t status = wire_int(&w);
    int32_t len = wire_int(&w);
    if (!wire_ok(&w)) {
        return;
    }
    if (len > TOKEN_BYTES_MAX) {
        refuse(l, "SASL token too long");
        return;
    }
    size_t size = len > 0 ? (size_t)len : 0;
    if (wire_left(&w) < size) {
        return;
    }
    if (!has_begun(l)) {
        l->talk = sasl_talk_new(l->all->accepting, l->all->server, on_outcome, l);
    }
    take_packet(l, status, (struct slice){ w.at, len });
    buf_consume(in, HEAD_BYTES + size);
}

/* ---- starting the exchange ------------------------------------------------------------------- */

static void init(struct quorum_auth *l, const struct quorum_auth_config *all, bool is_ours,
                 struct buf *out, void (*fn)(void *arg), void *arg)
{
    *l = (struct quorum_auth){ .state = QUORUM_AUTH_IN_PROGRESS,
                               .all = all,
                               .is_ours = is_ours,
                               .timer = { .fn = on_timeout, .arg = l },
                               .out = out,
                               .fn = fn,
                               .arg = arg };
    loop_timer_set(all->loop, &l->timer, clock_now_ms() + QUORUM_AUTH_MS_MAX);
}

void quorum_auth_accept(struct quorum_auth *l, const char *peer,
                        const struct quorum_auth_config *all,
                        const struct quorum_config *const *config, struct buf *out,
                        void (*fn)(void *arg), void *arg)
{
    if (!all) {
        *l = (struct quorum_auth){ .state = QUORUM_AUTH_DONE };
        return;
    }
    init(l, all, false, out, fn, arg);
    l->peer = peer;
    l->config = config;
}

void quorum_auth_connect(struct quorum_auth *l, const char *peer,
                         const struct quorum_auth_config *all, const char *host, struct buf *out,
                         void (*fn)(void *arg), void *arg)
{
    if (!all || !all->learner) {
        *l = (struct quorum_auth){ .state = QUORUM_AUTH_DONE };
        return;
    }
    init(l, all, true, out, fn, arg);
    l->peer = peer;
    l->talk = sasl_talk_new_to(all->connecting, all->learner, host, on_outcome, l);
    say(l, SLICE_EMPTY);
}
