/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/sasl_identity.h"

#include <ctype.h>
#include <errno.h>
#include <krb5.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "common/xalloc.h"

static const char user_prefix[] = "user_";
enum { USER_PREFIX_LEN = sizeof(user_prefix) - 1 };

const char *sasl_identity_password(const struct sasl_identity *i, const char *user, size_t len)
{
    const struct jaas_section *s = &i->file.section;
    if (i->super_password && len == 5 && memcmp(user, "super", len) == 0) {
        return i->super_password;
    }
    /* Search backwards, because the last entry for a user wins, as it does in Java. */
    for (size_t k = s->option_count; k > 0; k--) {
        const char *name = s->options[k - 1].name;
        if (strncmp(name, user_prefix, USER_PREFIX_LEN) == 0 &&
            strlen(name) == USER_PREFIX_LEN + len &&
            memcmp(name + USER_PREFIX_LEN, user, len) == 0) {
            return s->options[k - 1].value;
        }
    }
    return NULL;
}

static bool has_users(const struct jaas_section *s)
{
    for (size_t i = 0; i < s->option_count; i++) {
        if (strncmp(s->options[i].name, user_prefix, USER_PREFIX_LEN) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns the default Kerberos realm, which the caller frees, or NULL if this host has none
 * configured. */
static char *find_default_realm(void)
{
    krb5_context context;
    char *realm = NULL;
    char *copy = NULL;
    if (krb5_init_context(&context) != 0) {
        return NULL;
    }
    if (krb5_get_default_realm(context, &realm) == 0) {
        copy = xstrdup(realm);
        krb5_free_default_realm(context, realm);
    }
    krb5_free_context(context);
    return copy;
}

/* Returns the name of a Kerberos replay cache in data_dir if the default location (/var/tmp or
 * TMPDIR) is not writable, and no KRB5RCACHE* environment variable configures the cache. Otherwise
 * returns NULL. MIT Kerberos fails every login if it cannot write its replay cache. */
static char *choose_replay_cache(const char *data_dir)
{
    const char *default_dir = getenv("TMPDIR");
    if (!data_dir || getenv("KRB5RCACHEDIR") || getenv("KRB5RCACHENAME") ||
        getenv("KRB5RCACHETYPE") || access(default_dir ? default_dir : "/var/tmp", W_OK) == 0) {
        return NULL;
    }
    return xasprintf("file2:%s/krb5.rcache2", data_dir);
}

/* Fills in the identity's Kerberos settings from its JAAS section. Returns NULL on success, or a
 * static message that says what is missing. */
static const char *take_kerberos(struct sasl_identity *i, const char *peer_principal)
{
    i->is_kerberos = true;
    i->principal = jaas_get(&i->file.section, "principal");
    const char *there = i->principal && peer_principal ? peer_principal : i->principal;
    const char *slash = there ? strchr(there, '/') : NULL;
    if (!slash) {
        return "needs principal=\"SERVICE/HOST@REALM\"";
    }
    i->service = xstrndup(there, (size_t)(slash - there));
    i->host = xstrndup(slash + 1, strcspn(slash + 1, "@"));
    i->keytab = jaas_get(&i->file.section, "keyTab");
    i->default_realm = find_default_realm();
    return i->default_realm ? NULL : "needs a default_realm in krb5.conf";
}

static const char *take_section(struct sasl_identity *i, const struct sasl_identity_options *o)
{
    i->names = o->names;
    i->super_password = o->super_password;
    enum jaas_mechanism mechanism = jaas_get_mechanism(&i->file.section);
    if (mechanism == JAAS_KERBEROS) {
        i->replay_cache = choose_replay_cache(o->data_dir);
        return take_kerberos(i, o->peer_principal);
    }
    if (mechanism != JAAS_PASSWORD) {
        return "needs the module " JAAS_MODULES;
    }
    i->service = xstrdup(o->service);
    i->host = xstrdup(o->domain);
    if (o->peer_principal) {
        i->user = jaas_get(&i->file.section, "username");
        i->password = jaas_get(&i->file.section, "password");
        return i->user && i->password ? NULL : "needs username=\"NAME\" and password=\"PASSWORD\"";
    }
    return i->super_password || has_users(&i->file.section) ? NULL
                                                            : "has no user_NAME=\"PASSWORD\"";
}

/* Checks that the keytab has the key of this server's principal, without which every login would
 * fail later. Returns NULL on success, or an error message that the caller frees. */
static char *look_for_key(const struct sasl_identity *i)
{
    krb5_context context;
    krb5_principal principal = NULL;
    krb5_keytab keytab = NULL;
    krb5_keytab_entry entry;
    if (krb5_init_context(&context) != 0) {
        return xstrdup("needs Kerberos, but libkrb5 failed to initialize; check krb5.conf");
    }
    krb5_error_code err = krb5_parse_name(context, i->principal, &principal);
    if (!err) {
        err = i->keytab ? krb5_kt_resolve(context, i->keytab, &keytab)
                        : krb5_kt_default(context, &keytab);
    }
    if (!err) {
        err = krb5_kt_get_entry(context, keytab, principal, 0, 0, &entry);
    }
    char *fault = NULL;
    if (err) {
        const char *text = krb5_get_error_message(context, err);
        fault = xasprintf("has no key for %s: %s", i->principal, text);
        krb5_free_error_message(context, text);
    } else {
        krb5_free_keytab_entry_contents(context, &entry);
    }
    if (keytab) {
        krb5_kt_close(context, keytab);
    }
    krb5_free_principal(context, principal);
    krb5_free_context(context);
    return fault;
}

int sasl_identity_open(const struct sasl_identity_options *o, struct sasl_identity *out)
{
    struct sasl_identity i = { 0 };
    char *error = NULL;
    int status = jaas_file_read(o->path, o->section, &i.file, &error);
    if (status < 0) {
        log_error("sasl", "cannot load the JAAS file: %s", error);
        free(error);
        return -EINVAL;
    }
    const char *mistake = status == 1 ? take_section(&i, o) : NULL;
    char *fault = mistake ? xstrdup(mistake) : i.is_kerberos ? look_for_key(&i) : NULL;
    if (fault) {
        log_error("sasl", "%s: section %s %s", o->path, o->section, fault);
        free(fault);
        sasl_identity_close(&i);
        return -EINVAL;
    }
    if (status == 1) {
        *out = i;
    }
    return status;
}

void sasl_identity_close(struct sasl_identity *i)
{
    jaas_file_fini(&i->file);
    free(i->service);
    free(i->host);
    free(i->default_realm);
    free(i->replay_cache);
    *i = (struct sasl_identity){ 0 };
}

char *sasl_identity_principal_host(const char *host)
{
    char *lower = xstrdup(host);
    for (char *c = lower; *c; c++) {
        *c = (char)tolower((unsigned char)*c);
    }
    return lower;
}

struct kerberos_login sasl_identity_kerberos_login(const struct sasl_identity *i, const char *host)
{
    return (struct kerberos_login){ .principal = i->principal,
                                    .keytab = i->keytab,
                                    .service = i->service,
                                    .host = strcmp(i->host, "_HOST") == 0 ? host : i->host,
                                    .is_host_literal = true };
}
