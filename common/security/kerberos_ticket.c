/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/kerberos_ticket.h"

#include <gssapi/gssapi_krb5.h>
#include <krb5.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "common/xalloc.h"

/* The libkrb5 objects that are used during one call into this module. */
struct request {
    const struct kerberos_login *login;
    krb5_context context;
    krb5_ccache source; /* holds the TGT */
    krb5_ccache target; /* holds only the service ticket */
    krb5_principal client;
    krb5_principal server;  /* the server's canonical name, which GSSAPI looks up */
    krb5_principal literal; /* the server's name with the host as the caller wrote it */
};

/* Serializes requests to the KDC, so that concurrent callers share one new TGT. */
static pthread_mutex_t refresh_lock = PTHREAD_MUTEX_INITIALIZER;

static char *target_name(const struct kerberos_login *l)
{
    return xasprintf("MEMORY:%s for %s/%s", l->principal ? l->principal : "", l->service, l->host);
}

static krb5_error_code open_target(struct request *r)
{
    krb5_error_code err = krb5_init_context(&r->context);
    if (!err) {
        char *name = target_name(r->login);
        err = krb5_cc_resolve(r->context, name, &r->target);
        free(name);
    }
    return err;
}

static krb5_error_code open_source(struct request *r)
{
    krb5_error_code err;
    if (!r->login->principal) {
        err = krb5_cc_default(r->context, &r->source);
        return err ? err : krb5_cc_get_principal(r->context, r->source, &r->client);
    }
    char *name = xasprintf("MEMORY:%s", r->login->principal);
    err = krb5_cc_resolve(r->context, name, &r->source);
    free(name);
    return err ? err : krb5_parse_name(r->context, r->login->principal, &r->client);
}

static krb5_error_code open_request(struct request *r)
{
    const struct kerberos_login *l = r->login;
    krb5_error_code err = open_target(r);
    if (!err) {
        err = open_source(r);
    }
    if (!err) {
        err = krb5_sname_to_principal(r->context, l->host, l->service, KRB5_NT_SRV_HST, &r->server);
    }
    return err;
}

static void close_request(struct request *r)
{
    if (!r->context) {
        return;
    }
    krb5_free_principal(r->context, r->client);
    krb5_free_principal(r->context, r->server);
    krb5_free_principal(r->context, r->literal);
    if (r->source) {
        krb5_cc_close(r->context, r->source);
    }
    if (r->target) {
        krb5_cc_close(r->context, r->target);
    }
    krb5_free_context(r->context);
}

/* ---- caches ---------------------------------------------------------------------------------- */

/* Returns the number of seconds until half of the ticket's lifetime has passed. */
static int64_t seconds_until_due(const krb5_creds *ticket)
{
    const krb5_ticket_times *t = &ticket->times;
    int64_t start = (uint32_t)(t->starttime ? t->starttime : t->authtime);
    return (start + (uint32_t)t->endtime + 1) / 2 - time(NULL);
}

/* Looks up a ticket for server in the cache. Returns the ticket, which the caller frees, or NULL if
 * there is none or it has expired. */
static krb5_creds *find_ticket(const struct request *r, krb5_ccache cache, krb5_principal server)
{
    krb5_creds wanted = { .client = r->client, .server = server };
    krb5_creds *found = NULL;
    if (krb5_get_credentials(r->context, KRB5_GC_CACHED, cache, &wanted, &found) != 0) {
        return NULL;
    }
    if ((uint32_t)found->times.endtime <= time(NULL)) {
        krb5_free_creds(r->context, found);
        return NULL;
    }
    return found;
}

static krb5_creds *find_tgt(const struct request *r)
{
    const krb5_data *realm = &r->client->realm;
    krb5_principal name;
    if (krb5_build_principal_ext(r->context, &name, realm->length, realm->data, KRB5_TGS_NAME_SIZE,
                                 KRB5_TGS_NAME, realm->length, realm->data, 0) != 0) {
        return NULL;
    }
    krb5_creds *found = find_ticket(r, r->source, name);
    krb5_free_principal(r->context, name);
    return found;
}

/* Creates a temporary memory cache that holds only this ticket. The caller destroys the cache. */
static krb5_error_code new_cache(const struct request *r, krb5_creds *ticket, krb5_ccache *out)
{
    krb5_error_code err = krb5_cc_new_unique(r->context, "MEMORY", NULL, out);
    if (err) {
        return err;
    }
    err = krb5_cc_initialize(r->context, *out, r->client);
    if (!err) {
        err = krb5_cc_store_cred(r->context, *out, ticket);
    }
    if (err) {
        krb5_cc_destroy(r->context, *out);
    }
    return err;
}

/* Atomically replaces the contents of a memory cache with this one ticket. */
static krb5_error_code replace_contents(const struct request *r, krb5_ccache cache,
                                        krb5_creds *ticket)
{
    krb5_ccache temporary;
    krb5_error_code err = new_cache(r, ticket, &temporary);
    if (!err) {
        err = krb5_cc_move(r->context, temporary, cache);
        if (err) {
            krb5_cc_destroy(r->context, temporary);
        }
    }
    return err;
}

/* ---- the TGT --------------------------------------------------------------------------------- */

static krb5_error_code get_tgt_by_keytab(const struct request *r)
{
    krb5_keytab keytab;
    krb5_creds tgt;
    krb5_error_code err = r->login->keytab ? krb5_kt_resolve(r->context, r->login->keytab, &keytab)
                                           : krb5_kt_default(r->context, &keytab);
    if (err) {
        return err;
    }
    err = krb5_get_init_creds_keytab(r->context, &tgt, r->client, keytab, 0, NULL, NULL);
    krb5_kt_close(r->context, keytab);
    if (!err) {
        err = replace_contents(r, r->source, &tgt);
        krb5_free_cred_contents(r->context, &tgt);
    }
    return err;
}

/* Renews the TGT in the user's cache, like kinit -R. The cache is updated in place, because
 * reinitializing a file cache would recreate the file with this process's user as its owner. If the
 * TGT cannot be renewed or stored, the old TGT stays in use until it expires. */
static void renew_users_tgt(const struct request *r, krb5_creds *old)
{
    krb5_creds tgt;
    if (!(old->ticket_flags & TKT_FLG_RENEWABLE) ||
        (uint32_t)old->times.renew_till <= (uint32_t)old->times.endtime ||
        krb5_get_renewed_creds(r->context, &tgt, r->client, r->source, NULL) != 0) {
        return;
    }
    if (krb5_cc_store_cred(r->context, r->source, &tgt) == 0) {
        krb5_cc_remove_cred(r->context, r->source, KRB5_TC_MATCH_TIMES_EXACT, old);
    }
    krb5_free_cred_contents(r->context, &tgt);
}

static krb5_error_code refresh_tgt(const struct request *r)
{
    krb5_error_code err = 0;
    krb5_creds *tgt = find_tgt(r);
    bool is_due = !tgt || seconds_until_due(tgt) <= 0;
    if (is_due && r->login->principal) {
        err = get_tgt_by_keytab(r);
    } else if (is_due && tgt) {
        renew_users_tgt(r, tgt);
    }
    krb5_free_creds(r->context, tgt);
    return err;
}

/* ---- the service ticket ---------------------------------------------------------------------- */

/* Requests a new service ticket from the KDC. The request uses a temporary cache that holds only
 * the TGT, because the user's cache may still hold the ticket that is to be replaced. */
static krb5_error_code ask_kdc(const struct request *r, krb5_creds **out)
{
    krb5_ccache temporary;
    krb5_creds *tgt = find_tgt(r);
    if (!tgt) {
        return KRB5KRB_AP_ERR_TKT_EXPIRED;
    }
    krb5_error_code err = new_cache(r, tgt, &temporary);
    krb5_free_creds(r->context, tgt);
    if (err) {
        return err;
    }
    bool is_literal = r->login->is_host_literal;
    krb5_creds wanted = { .client = r->client, .server = is_literal ? r->literal : r->server };
    err = krb5_get_credentials(r->context, 0, temporary, &wanted, out);
    if (err == KRB5KDC_ERR_S_PRINCIPAL_UNKNOWN &&
        !krb5_principal_compare(r->context, r->literal, r->server)) {
        wanted.server = is_literal ? r->server : r->literal;
        err = krb5_get_credentials(r->context, 0, temporary, &wanted, out);
    }
    krb5_cc_destroy(r->context, temporary);
    return err;
}

/* Stores the service ticket under the server's canonical name, which GSSAPI looks up, even if the
 * KDC issued the ticket for another form of the name. */
static krb5_error_code store_service_ticket(const struct request *r, const krb5_creds *ticket)
{
    krb5_creds entry = *ticket;
    entry.server = r->server;
    return replace_contents(r, r->target, &entry);
}

/* Copies the service ticket to the user's cache, unless a valid ticket is already there. The user's
 * other processes can then log in while the KDC is down. */
static void share_with_user(const struct request *r, krb5_creds *ticket)
{
    krb5_creds *shared = find_ticket(r, r->source, ticket->server);
    if (!shared) {
        krb5_cc_store_cred(r->context, r->source, ticket);
    }
    krb5_free_creds(r->context, shared);
}

static void adopt_users_ticket(const struct request *r)
{
    bool is_literal = r->login->is_host_literal;
    krb5_creds *ticket = find_ticket(r, r->source, is_literal ? r->literal : r->server);
    if (!ticket) {
        ticket = find_ticket(r, r->source, is_literal ? r->server : r->literal);
    }
    if (ticket) {
        store_service_ticket(r, ticket);
    }
    krb5_free_creds(r->context, ticket);
}

static krb5_error_code get_service_ticket(const struct request *r)
{
    krb5_creds *ticket = NULL;
    krb5_error_code err = ask_kdc(r, &ticket);
    /* The KDC may have rejected the TGT, for example after a rotation of the KDC's own key, so get
     * a new TGT with the keytab and try again. */
    if (err && err != KRB5_KDC_UNREACH && err != KRB5KDC_ERR_S_PRINCIPAL_UNKNOWN &&
        r->login->principal) {
        err = get_tgt_by_keytab(r);
        err = err ? err : ask_kdc(r, &ticket);
    }
    if (!err) {
        err = store_service_ticket(r, ticket);
    }
    if (!err && !r->login->principal) {
        share_with_user(r, ticket);
    }
    krb5_free_creds(r->context, ticket);
    return err;
}

static krb5_error_code refresh_service_ticket(struct request *r)
{
    const struct kerberos_login *l = r->login;
    krb5_creds *old = find_ticket(r, r->target, r->server);
    bool has_ticket = old != NULL;
    bool is_due = !old || seconds_until_due(old) <= 0;
    krb5_free_creds(r->context, old);
    if (!is_due) {
        return 0;
    }
    krb5_error_code err =
        krb5_sname_to_principal(r->context, l->host, l->service, KRB5_NT_UNKNOWN, &r->literal);
    if (err) {
        return err;
    }
    err = get_service_ticket(r);
    if (err && !has_ticket && !l->principal) {
        adopt_users_ticket(r);
    }
    return err;
}

/* ---- interface ------------------------------------------------------------------------------- */

static char *describe(const struct request *r, krb5_error_code err)
{
    const char *principal = r->login->principal;
    const char *text = krb5_get_error_message(r->context, err);
    char *error = principal ? xasprintf("no Kerberos ticket for %s: %s", principal, text)
                            : xasprintf("Kerberos: %s", text);
    krb5_free_error_message(r->context, text);
    return error;
}

static int64_t seconds_until_next_refresh(const struct request *r)
{
    krb5_creds *tgt = find_tgt(r);
    krb5_creds *ticket = find_ticket(r, r->target, r->server);
    int64_t tgt_s = tgt ? seconds_until_due(tgt) : 0;
    int64_t ticket_s = ticket ? seconds_until_due(ticket) : 0;
    krb5_free_creds(r->context, tgt);
    krb5_free_creds(r->context, ticket);
    return tgt_s < ticket_s ? tgt_s : ticket_s;
}

/* Refreshes the TGT and then the service ticket. Returns the message of the first error, or NULL.
 * If the TGT cannot be renewed, the old TGT may still be valid, so the service ticket is refreshed
 * anyway. That second refresh is skipped only if the KDC is unreachable. */
static char *refresh(struct request *r)
{
    krb5_error_code err = refresh_tgt(r);
    char *error = err ? describe(r, err) : NULL;
    if (err != KRB5_KDC_UNREACH) {
        err = refresh_service_ticket(r);
    }
    return error || !err ? error : describe(r, err);
}

char *kerberos_ticket_refresh(const struct kerberos_login *login, int64_t *due_s)
{
    struct request r = { .login = login };
    krb5_error_code err = open_request(&r);
    pthread_mutex_lock(&refresh_lock);
    char *error = err ? describe(&r, err) : refresh(&r);
    pthread_mutex_unlock(&refresh_lock);
    if (due_s) {
        *due_s = error ? 0 : seconds_until_next_refresh(&r);
    }
    close_request(&r);
    return error;
}

bool kerberos_ticket_is_valid(const struct kerberos_login *login)
{
    struct request r = { .login = login };
    krb5_creds *ticket = open_request(&r) == 0 ? find_ticket(&r, r.target, r.server) : NULL;
    bool is_valid = ticket != NULL;
    krb5_free_creds(r.context, ticket);
    close_request(&r);
    return is_valid;
}

void kerberos_ticket_select(const struct kerberos_login *login)
{
    OM_uint32 ignored;
    char *name = target_name(login);
    gss_krb5_ccache_name(&ignored, name, NULL);
    free(name);
}

void kerberos_ticket_discard(const struct kerberos_login *login)
{
    struct request r = { .login = login };
    if (open_target(&r) == 0 && krb5_cc_get_principal(r.context, r.target, &r.client) == 0) {
        krb5_cc_initialize(r.context, r.target, r.client);
    }
    close_request(&r);
}
