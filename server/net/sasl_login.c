/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/sasl_login.h"

#include <errno.h>
#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <sasl/saslplug.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/xalloc.h"
#include "server/net/digest_response.h"

enum { CALLBACKS = 3 };

struct sasl_login {
    const struct sasl_identity *identity; /* borrowed */
    sasl_conn_t *conn; /* NULL if libsasl2 could not create its connection state */
    sasl_callback_t callbacks[CALLBACKS];
    gss_cred_id_t credential; /* owned; this server's Kerberos credential for accepting logins */
    bool has_begun;
    /* The user name whose password libsasl2 has looked up. This string and `name` are owned. */
    char *claimed;
    char *name;
    char error[400];
};

/* ---- callbacks from libsasl2 ----------------------------------------------------------------- */

static const char table_name[] = "zkserver";

/* Supplies libsasl2 with the options that other programs keep in /etc/sasl2. The only option set
 * here selects this server's password table. */
static int on_getopt(void *context, const char *plugin, const char *option, const char **result,
                     unsigned *len)
{
    (void)context;
    (void)plugin;
    if (strcmp(option, "auxprop_plugin") != 0) {
        return SASL_FAIL;
    }
    *result = table_name;
    if (len) {
        *len = sizeof(table_name) - 1;
    }
    return SASL_OK;
}

/* Accepts any authorization id that the client requests. Java's client requests its own identity,
 * but in a different spelling. This is safe because the server ignores the requested id, and uses
 * only the name that the client has authenticated as. */
static int on_proxy_policy(sasl_conn_t *conn, void *context, const char *requested,
                           unsigned requested_len, const char *proved, unsigned proved_len,
                           const char *realm, unsigned realm_len, struct propctx *properties)
{
    (void)conn;
    (void)context;
    (void)requested;
    (void)requested_len;
    (void)proved;
    (void)proved_len;
    (void)realm;
    (void)realm_len;
    (void)properties;
    return SASL_OK;
}

/* Looks up a user's password for libsasl2. The struct sasl_login is retrieved from the context of
 * the connection's proxy policy callback, because libsasl2 offers no other place to store it. */
static int look_up(void *context, sasl_server_params_t *params, unsigned flags, const char *user,
                   unsigned len)
{
    (void)context;
    sasl_callback_ft ignored;
    void *found = NULL;
    if (flags & SASL_AUXPROP_AUTHZID) {
        return SASL_OK;
    }
    if (params->utils->getcallback(params->utils->conn, SASL_CB_PROXY_POLICY, &ignored, &found) !=
            SASL_OK ||
        !found) {
        return SASL_FAIL;
    }
    struct sasl_login *l = found;
    free(l->claimed);
    l->claimed = xstrndup(user, len);
    const char *password = sasl_identity_password(l->identity, user, len);
    if (!password) {
        return SASL_NOUSER;
    }
    return params->utils->prop_set(params->propctx, SASL_AUX_PASSWORD, password,
                                   (int)strlen(password));
}

static int init_table(const sasl_utils_t *utils, int version_max, int *version,
                      sasl_auxprop_plug_t **plug, const char *name)
{
    static sasl_auxprop_plug_t table = { .name = (char *)table_name, .auxprop_lookup = look_up };
    (void)utils;
    (void)version_max;
    (void)name;
    *version = SASL_AUXPROP_PLUG_VERSION;
    *plug = &table;
    return SASL_OK;
}

/* ---- life cycle ------------------------------------------------------------------------------ */

int sasl_login_start_library(void)
{
    /* The array is static because libsasl2 keeps a pointer to it. */
    static const sasl_callback_t callbacks[] = {
        { SASL_CB_GETOPT, SASL_PROC(on_getopt), NULL },
        { SASL_CB_LOG, SASL_PROC(sasl_library_ignore_log), NULL },
        { SASL_CB_LIST_END, NULL, NULL },
    };
    int rc = sasl_library_start();
    if (rc == SASL_OK) {
        rc = sasl_auxprop_add_plugin(table_name, init_table);
    }
    if (rc == SASL_OK) {
        rc = sasl_server_init(callbacks, NULL);
    }
    if (rc != SASL_OK) {
        log_error("sasl", "cannot initialize libsasl2: %s", sasl_errstring(rc, NULL, NULL));
        return -EINVAL;
    }
    return 0;
}

static const char *mechanism_of(const struct sasl_identity *i)
{
    return i->is_kerberos ? "GSSAPI" : "DIGEST-MD5";
}

/* Returns the name of the Debian package that provides the identity's SASL mechanism. */
static const char *package_of(const struct sasl_identity *i)
{
    return i->is_kerberos ? "libsasl2-modules-gssapi-mit" : "libsasl2-modules";
}

bool sasl_login_is_possible(const struct sasl_identity *identity)
{
    const char *wanted = mechanism_of(identity);
    const char **names = sasl_global_listmech();
    bool is_there = false;
    for (size_t i = 0; names && names[i]; i++) {
        is_there = is_there || strcmp(names[i], wanted) == 0;
    }
    if (!is_there) {
        log_error("sasl", "libsasl2 has no %s; install %s", wanted, package_of(identity));
    }
    return is_there;
}

struct sasl_login *sasl_login_new(const struct sasl_identity *identity)
{
    struct sasl_login *l = xcalloc(1, sizeof(*l));
    l->identity = identity;
    l->callbacks[0] = (sasl_callback_t){ SASL_CB_GETOPT, SASL_PROC(on_getopt), l };
    l->callbacks[1] = (sasl_callback_t){ SASL_CB_PROXY_POLICY, SASL_PROC(on_proxy_policy), l };
    l->callbacks[2] = (sasl_callback_t){ SASL_CB_LIST_END, NULL, NULL };
    /* DIGEST-MD5 ends with a token from the server, and SASL_SUCCESS_DATA makes libsasl2 return
     * that token in the same call that reports success. No user realm is passed, so user names have
     * no realm. */
    int rc = sasl_server_new(identity->service, identity->host, NULL, NULL, NULL, l->callbacks,
                             SASL_SUCCESS_DATA, &l->conn);
    if (rc != SASL_OK) {
        l->conn = NULL;
        snprintf(l->error, sizeof(l->error), "libsasl2: %s", sasl_errstring(rc, NULL, NULL));
        return l;
    }
    /* Disable SASL's own encryption of the traffic after the login. ZooKeeper uses TLS for
     * encryption. */
    const sasl_security_properties_t plain = { .max_ssf = 0, .maxbufsize = 65536 };
    sasl_setprop(l->conn, SASL_SEC_PROPS, &plain);
    return l;
}

void sasl_login_free(struct sasl_login *l)
{
    if (!l) {
        return;
    }
    OM_uint32 ignored;
    sasl_dispose(&l->conn);
    gss_release_cred(&ignored, &l->credential);
    free(l->claimed);
    free(l->name);
    free(l);
}

/* ---- processing a token ---------------------------------------------------------------------- */

static void tell_failure(struct sasl_login *l, int rc)
{
    const struct sasl_identity *i = l->identity;
    if (l->claimed && !sasl_identity_password(i, l->claimed, strlen(l->claimed))) {
        snprintf(l->error, sizeof(l->error), "there is no user %s", l->claimed);
    } else if (l->claimed && rc == SASL_BADAUTH) {
        snprintf(l->error, sizeof(l->error), "wrong password of user %s", l->claimed);
    } else {
        snprintf(l->error, sizeof(l->error), "%s", sasl_errdetail(l->conn));
    }
    /* Replace control characters, because the message is logged and may contain a user name that
     * the client chose. */
    for (char *c = l->error; *c; c++) {
        if ((unsigned char)*c < ' ' || *c == 0x7f) {
            *c = '?';
        }
    }
}

/* Sets l->name from the name that the client has authenticated as. The authorization id that the
 * client requested is never used. Returns false if there is no authenticated name. With DIGEST-MD5,
 * also returns false if the name is not a configured user, which happens when the client makes up
 * its own realm. */
static bool take_name(struct sasl_login *l)
{
    const struct sasl_identity *i = l->identity;
    const void *proved = NULL;
    if (sasl_getprop(l->conn, SASL_AUTHUSER, &proved) != SASL_OK || !proved) {
        return false;
    }
    if (!i->is_kerberos) {
        l->name = xstrdup(proved);
        return sasl_identity_password(i, l->name, strlen(l->name)) != NULL;
    }
    struct buf name = BUF_EMPTY;
    principal_name_put(proved, i->default_realm, i->names, &name);
    l->name = buf_take_str(&name);
    return true;
}

static void describe_gss_error(struct sasl_login *l, OM_uint32 minor)
{
    OM_uint32 ignored;
    OM_uint32 more = 0;
    gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
    gss_display_status(&ignored, minor, GSS_C_MECH_CODE, GSS_C_NO_OID, &more, &text);
    snprintf(l->error, sizeof(l->error), "cannot use the key of %s: %.*s", l->identity->principal,
             (int)text.length, text.value ? (const char *)text.value : "");
    gss_release_buffer(&ignored, &text);
}

/* Acquires a Kerberos credential that accepts tickets for exactly the configured principal. By
 * default libsasl2 would use a host-based name, which Kerberos canonicalizes through DNS. The
 * keytab is read for each login, so it can be replaced while the server runs. */
static bool acquire_credential(struct sasl_login *l)
{
    const struct sasl_identity *i = l->identity;
    gss_key_value_element_desc elements[2];
    gss_key_value_set_desc store = { 0, elements };
    if (i->keytab) {
        elements[store.count++] = (gss_key_value_element_desc){ "keytab", i->keytab };
    }
    if (i->replay_cache) {
        elements[store.count++] = (gss_key_value_element_desc){ "rcache", i->replay_cache };
    }
    OM_uint32 minor;
    gss_name_t name = GSS_C_NO_NAME;
    gss_buffer_desc text = { strlen(i->principal), (void *)i->principal };
    OM_uint32 major = gss_import_name(&minor, &text, GSS_KRB5_NT_PRINCIPAL_NAME, &name);
    if (major == GSS_S_COMPLETE) {
        major = gss_acquire_cred_from(&minor, name, GSS_C_INDEFINITE, gss_mech_set_krb5,
                                      GSS_C_ACCEPT, store.count > 0 ? &store : GSS_C_NO_CRED_STORE,
                                      &l->credential, NULL, NULL);
    }
    if (major == GSS_S_COMPLETE) {
        sasl_setprop(l->conn, SASL_GSS_CREDS, l->credential);
    } else {
        describe_gss_error(l, minor);
    }
    gss_release_name(&minor, &name);
    return major == GSS_S_COMPLETE;
}

static int step(struct sasl_login *l, const char *token, unsigned len, const char **answer,
                unsigned *answer_len)
{
    if (l->has_begun) {
        return sasl_server_step(l->conn, token, len, answer, answer_len);
    }
    l->has_begun = true;
    return sasl_server_start(l->conn, mechanism_of(l->identity), len > 0 ? token : NULL, len,
                             answer, answer_len);
}

enum sasl_outcome sasl_login_take(struct sasl_login *l, const uint8_t *token, size_t len,
                                  struct buf *answer, bool *has_answer)
{
    const char *out = NULL;
    unsigned out_len = 0;
    *has_answer = false;
    if (!l->conn) {
        return SASL_LOGIN_FAILED;
    }
    if (!l->identity->is_kerberos && len > 0 && !digest_response_is_sound(token, len)) {
        snprintf(l->error, sizeof(l->error), "a response that no client makes");
        return SASL_LOGIN_FAILED;
    }
    if (l->identity->is_kerberos && !l->has_begun && !acquire_credential(l)) {
        return SASL_LOGIN_FAILED;
    }
    int rc = step(l, (const char *)token, (unsigned)len, &out, &out_len);
    if (rc == SASL_OK && !take_name(l)) {
        rc = SASL_NOUSER;
    }
    if (rc != SASL_OK && rc != SASL_CONTINUE) {
        tell_failure(l, rc);
        return SASL_LOGIN_FAILED;
    }
    /* Java's client waits for a reply as long as the exchange continues, so even an empty token
     * must be sent. */
    *has_answer = rc == SASL_CONTINUE || out_len > 0;
    buf_append(answer, out, out_len);
    return rc == SASL_OK ? SASL_LOGIN_DONE : SASL_LOGIN_GOES_ON;
}

const char *sasl_login_name(const struct sasl_login *l)
{
    return l->name;
}

const char *sasl_login_error(const struct sasl_login *l)
{
    return l->error;
}
