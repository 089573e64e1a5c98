/* SPDX-License-Identifier: Apache-2.0 */
#include "common/security/sasl_client.h"

#include <gssapi/gssapi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"

enum { CALLBACKS = 5 };

struct sasl_client {
    struct sasl_client_options options; /* its strings are borrowed */
    sasl_conn_t *conn;                  /* NULL if sasl_client_new failed */
    sasl_callback_t callbacks[CALLBACKS];
    sasl_secret_t *secret; /* owned; the password in the form that libsasl2 expects */
    gss_cred_id_t ticket;  /* owned; the Kerberos credentials */
    bool has_begun;
    char error[400];
};

/* ---- callbacks for libsasl2 ------------------------------------------------------------------ */

/* Supplies libsasl2 with the user name for authentication. The authorization name is left empty,
 * which means that the client acts as itself and not on behalf of another user. */
static int on_name(void *context, int id, const char **result, unsigned *len)
{
    const struct sasl_client *c = context;
    *result = id == SASL_CB_AUTHNAME && c->options.user ? c->options.user : "";
    if (len) {
        *len = (unsigned)strlen(*result);
    }
    return SASL_OK;
}

/* Selects the first realm that the server offers. ZooKeeper's servers offer only one realm. */
static int on_realm(void *context, int id, const char **offered, const char **result)
{
    (void)context;
    (void)id;
    *result = offered && offered[0] ? offered[0] : "";
    return SASL_OK;
}

static int on_password(sasl_conn_t *conn, void *context, int id, sasl_secret_t **result)
{
    (void)conn;
    (void)id;
    const struct sasl_client *c = context;
    *result = c->secret;
    return SASL_OK;
}

/* ---- creating and freeing a client ----------------------------------------------------------- */

static sasl_secret_t *make_secret(const char *password)
{
    size_t len = strlen(password);
    sasl_secret_t *secret = xmalloc(sizeof(*secret) + len + 1);
    secret->len = len;
    memcpy(secret->data, password, len + 1);
    return secret;
}

/* Acquires the Kerberos credentials and passes them to libsasl2. Otherwise libsasl2 would acquire
 * them itself, and would never release them. */
static void take_ticket(struct sasl_client *c)
{
    OM_uint32 ignored;
    OM_uint32 status = gss_acquire_cred(&ignored, GSS_C_NO_NAME, GSS_C_INDEFINITE, GSS_C_NO_OID_SET,
                                        GSS_C_INITIATE, &c->ticket, NULL, NULL);
    if (status == GSS_S_COMPLETE) {
        sasl_setprop(c->conn, SASL_GSS_CREDS, c->ticket);
    }
}

struct sasl_client *sasl_client_begin(const struct sasl_client_options *options)
{
    struct sasl_client *c = xcalloc(1, sizeof(*c));
    c->options = *options;
    c->secret = make_secret(options->password ? options->password : "");
    c->callbacks[0] = (sasl_callback_t){ SASL_CB_AUTHNAME, SASL_PROC(on_name), c };
    c->callbacks[1] = (sasl_callback_t){ SASL_CB_USER, SASL_PROC(on_name), c };
    c->callbacks[2] = (sasl_callback_t){ SASL_CB_GETREALM, SASL_PROC(on_realm), c };
    c->callbacks[3] = (sasl_callback_t){ SASL_CB_PASS, SASL_PROC(on_password), c };
    c->callbacks[4] = (sasl_callback_t){ SASL_CB_LIST_END, NULL, NULL };
    int rc =
        sasl_client_new(options->service, options->host, NULL, NULL, c->callbacks, 0, &c->conn);
    if (rc != SASL_OK) {
        c->conn = NULL;
        snprintf(c->error, sizeof(c->error), "libsasl2: %s", sasl_errstring(rc, NULL, NULL));
        return c;
    }
    /* Disable SASL's own encryption of the traffic after the login, because ZooKeeper uses TLS for
     * encryption. */
    const sasl_security_properties_t plain = { .max_ssf = 0, .maxbufsize = 65536 };
    sasl_setprop(c->conn, SASL_SEC_PROPS, &plain);
    if (!c->options.user) {
        take_ticket(c);
    }
    return c;
}

void sasl_client_free(struct sasl_client *c)
{
    if (!c) {
        return;
    }
    OM_uint32 ignored;
    sasl_dispose(&c->conn);
    gss_release_cred(&ignored, &c->ticket);
    explicit_bzero(c->secret, sizeof(*c->secret) + c->secret->len);
    free(c->secret);
    free(c);
}

/* ---- exchanging tokens ----------------------------------------------------------------------- */

static int begin(struct sasl_client *c, const char **answer, unsigned *len)
{
    const char *mechanism = c->options.user ? "DIGEST-MD5" : "GSSAPI";
    const char *chosen = NULL;
    int rc = sasl_client_start(c->conn, mechanism, NULL, answer, len, &chosen);
    if (c->options.user) {
        /* Send an empty first token. libsasl2 may otherwise try to resume an earlier DIGEST-MD5
         * login, which Java's servers do not support. */
        *len = 0;
    }
    return rc;
}

enum sasl_outcome sasl_client_take(struct sasl_client *c, const uint8_t *token, size_t len,
                                   struct buf *answer, bool *has_answer)
{
    const char *out = NULL;
    unsigned out_len = 0;
    *has_answer = false;
    if (!c->conn) {
        return SASL_LOGIN_FAILED;
    }
    int rc = c->has_begun ? sasl_client_step(c->conn, (const char *)token, (unsigned)len, NULL,
                                             &out, &out_len)
                          : begin(c, &out, &out_len);
    c->has_begun = true;
    if (rc != SASL_OK && rc != SASL_CONTINUE) {
        snprintf(c->error, sizeof(c->error), "%s", sasl_errdetail(c->conn));
        return SASL_LOGIN_FAILED;
    }
    *has_answer = rc == SASL_CONTINUE || out_len > 0;
    buf_append(answer, out, out_len);
    return rc == SASL_OK ? SASL_LOGIN_DONE : SASL_LOGIN_GOES_ON;
}

const char *sasl_client_error(const struct sasl_client *c)
{
    return c->error;
}
