/* SPDX-License-Identifier: Apache-2.0 */
#include "client/ticket.h"

#include <krb5.h>
#include <stdlib.h>
#include <string.h>

#include "common/security/kerberos_ticket.h"
#include "common/xalloc.h"
#include "client/security.h"

/* Groups the krb5 objects that close_tickets must free, because krb5 frees nothing by itself. */
struct tickets {
    krb5_context context;
    krb5_principal client;
};

static void close_tickets(struct tickets *t)
{
    krb5_free_principal(t->context, t->client);
    krb5_free_context(t->context);
}

/* Frees the krb5 objects in t. Returns a message for err, which the caller frees, or NULL if err is
 * 0. */
static char *describe(struct tickets *t, krb5_error_code err)
{
    char *error = NULL;
    if (err) {
        const char *text = krb5_get_error_message(t->context, err);
        error = xasprintf("Kerberos: %s", text);
        krb5_free_error_message(t->context, text);
    }
    close_tickets(t);
    return error;
}

/* ---- the client's principal ------------------------------------------------------------------ */

/* Sets t->client to the principal of the first entry in the keytab. */
static krb5_error_code read_first(struct tickets *t, const char *file)
{
    krb5_keytab keytab;
    krb5_kt_cursor cursor;
    krb5_keytab_entry entry;
    krb5_error_code err = krb5_kt_resolve(t->context, file, &keytab);
    if (err) {
        return err;
    }
    err = krb5_kt_start_seq_get(t->context, keytab, &cursor);
    if (!err) {
        err = krb5_kt_next_entry(t->context, keytab, &entry, &cursor);
        krb5_kt_end_seq_get(t->context, keytab, &cursor);
    }
    if (!err) {
        err = krb5_copy_principal(t->context, entry.principal, &t->client);
        krb5_free_keytab_entry_contents(t->context, &entry);
    }
    krb5_kt_close(t->context, keytab);
    return err;
}

/* Sets s->principal to the full principal name including the realm, which is how the servers will
 * see it. */
static krb5_error_code complete_principal(struct tickets *t, struct security *s)
{
    char *name;
    krb5_error_code err = s->principal ? krb5_parse_name(t->context, s->principal, &t->client)
                                       : read_first(t, s->keytab);
    if (!err) {
        err = krb5_unparse_name(t->context, t->client, &name);
    }
    if (!err) {
        free(s->principal);
        s->principal = xstrdup(name);
        krb5_free_unparsed_name(t->context, name);
    }
    return err;
}

char *ticket_begin(struct security *s)
{
    struct tickets t = { .context = NULL };
    if (s->has_kerberos && s->ticket_cache) {
        setenv("KRB5CCNAME", s->ticket_cache, 1);
    }
    if (!s->has_kerberos || !s->keytab) {
        return NULL;
    }
    krb5_error_code err = krb5_init_context(&t.context);
    return describe(&t, err ? err : complete_principal(&t, s));
}

/* ---- tickets for a server -------------------------------------------------------------------- */

/* Returns the Kerberos login parameters for the server on the given host. The result borrows
 * strings from s and *server. */
static struct kerberos_login login_at(const struct security *s, const char *host,
                                      struct server_name *server)
{
    const char *configured = s->server ? s->server : s->service;
    security_name_server(s, host, server);
    return (struct kerberos_login){ .principal = s->keytab ? s->principal : NULL,
                                    .keytab = s->keytab,
                                    .service = server->service,
                                    .host = server->host,
                                    .is_host_literal = configured && strchr(configured, '/') };
}

char *ticket_get(const struct security *s, const char *host)
{
    struct server_name server;
    const struct kerberos_login login = login_at(s, host, &server);
    char *error = kerberos_ticket_refresh(&login, NULL);
    if (error && kerberos_ticket_is_valid(&login)) {
        free(error);
        return NULL;
    }
    return error;
}

bool ticket_is_valid(const struct security *s, const char *host)
{
    struct server_name server;
    const struct kerberos_login login = login_at(s, host, &server);
    return kerberos_ticket_is_valid(&login);
}

void ticket_select(const struct security *s, const char *host)
{
    struct server_name server;
    const struct kerberos_login login = login_at(s, host, &server);
    kerberos_ticket_select(&login);
}

void ticket_discard(const struct security *s, const char *host)
{
    struct server_name server;
    const struct kerberos_login login = login_at(s, host, &server);
    kerberos_ticket_discard(&login);
}
