/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/security_options.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/invisible.h"
#include "common/properties.h"
#include "common/value_check.h"
#include "common/xalloc.h"
#include "cli/data_file.h"
#include "client/option_list.h"

enum kind {
    IS_TEXT,      /* the field is a char * */
    IS_BOOL,      /* the field is a bool, and the value is true or false */
    IS_NOT,       /* the field is a bool that stores the negation of the property */
    IS_NOT_HTTPS, /* the field is a bool: false for the value HTTPS, true for an empty value */
};

struct option {
    const char *name;
    enum kind kind;
    size_t offset; /* the offset of the field in struct security */
};

#define AT(field) offsetof(struct security, field)

static const struct option properties[] = {
    { "zookeeper.client.secure", IS_BOOL, AT(has_tls) },
    { "zookeeper.ssl.hostnameVerification", IS_NOT, AT(any_name) },
    { "zookeeper.ssl.keyStore.location", IS_TEXT, AT(files.key_store.location) },
    { "zookeeper.ssl.keyStore.password", IS_TEXT, AT(files.key_store.password) },
    { "zookeeper.ssl.keyStore.passwordPath", IS_TEXT, AT(files.key_store.password_path) },
    { "zookeeper.ssl.keyStore.type", IS_TEXT, AT(files.key_store.type) },
    { "zookeeper.ssl.trustStore.location", IS_TEXT, AT(files.trust_store.location) },
    { "zookeeper.ssl.trustStore.password", IS_TEXT, AT(files.trust_store.password) },
    { "zookeeper.ssl.trustStore.passwordPath", IS_TEXT, AT(files.trust_store.password_path) },
    { "zookeeper.ssl.trustStore.type", IS_TEXT, AT(files.trust_store.type) },
    { "zookeeper.ssl.protocol", IS_TEXT, AT(files.protocol) },
    { "zookeeper.ssl.enabledProtocols", IS_TEXT, AT(files.enabled_protocols) },
    { "zookeeper.ssl.ciphersuites", IS_TEXT, AT(files.ciphersuites) },
    { "java.security.auth.login.config", IS_TEXT, AT(jaas) },
    { "zookeeper.sasl.client", IS_NOT, AT(ignores_jaas) },
    { "zookeeper.sasl.clientconfig", IS_TEXT, AT(jaas_section) },
    { "zookeeper.sasl.client.username", IS_TEXT, AT(service) },
    { "zookeeper.server.principal", IS_TEXT, AT(server) },
    { "zookeeper.ssl.crl", IS_BOOL, AT(files.checks_revocation) },
    { "zookeeper.ssl.ocsp", IS_BOOL, AT(files.asks_responders) },
    /* The following keys are Kafka's names for these settings. Kafka's keys for the key store and
     * the trust store need no entries, because they differ from ZooKeeper's only in case. */
    { "zookeeper.ssl.client.enable", IS_BOOL, AT(has_tls) },
    { "zookeeper.ssl.endpoint.identification.algorithm", IS_NOT_HTTPS, AT(any_name) },
    { "zookeeper.ssl.enabled.protocols", IS_TEXT, AT(files.enabled_protocols) },
    { "zookeeper.ssl.cipher.suites", IS_TEXT, AT(files.ciphersuites) },
    { "zookeeper.ssl.crl.enable", IS_BOOL, AT(files.checks_revocation) },
    { "zookeeper.ssl.ocsp.enable", IS_BOOL, AT(files.asks_responders) },
};

static const struct option *find(const char *name)
{
    for (size_t i = 0; i < sizeof(properties) / sizeof(properties[0]); i++) {
        if (strcasecmp(properties[i].name, name) == 0) {
            return &properties[i];
        }
    }
    return NULL;
}

static void store(struct security *s, const struct option *o, const char *value)
{
    void *field = (char *)s + o->offset;
    switch (o->kind) {
    case IS_BOOL:
        *(bool *)field = !value_is_off(value);
        break;
    case IS_NOT:
        *(bool *)field = value_is_off(value);
        break;
    case IS_NOT_HTTPS:
        *(bool *)field = !*value;
        break;
    case IS_TEXT:
        free(*(char **)field);
        *(char **)field = *value ? xstrdup(value) : NULL;
        break;
    }
}

/* ---- -o -------------------------------------------------------------------------------------- */

bool security_options_parse(struct security *s, const char *list)
{
    char *error = option_list_parse(s, list);
    bool ok = !error;
    if (error) {
        fprintf(stderr, "zkcli: %s\n", error);
    }
    free(error);
    return ok;
}

/* ---- -client-configuration ------------------------------------------------------------------- */

struct load {
    struct security *security;
    const char *file;
    struct properties_reader reader;
    bool is_tls_off;  /* the file explicitly turns TLS off */
    int tls_key_line; /* the line number of the first setting that needs TLS, or 0 */
};

static void report(const struct load *l, const char *message)
{
    fprintf(stderr, "zkcli: %s: line %d: %s: %s\n", l->file, l->reader.line,
            properties_key(&l->reader), message);
}

static bool has_prefix(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0;
}

/* Returns true if an unknown key looks like a TLS setting for this client. Only such keys are
 * rejected as unsupported, because the file may be shared with other programs. */
static bool is_unsupported_tls_key(const char *key)
{
    static const char *const harmless[] = {
        "zookeeper.ssl.quorum.",
        "zookeeper.ssl.server.",
        "zookeeper.ssl.clientAuth",
        "zookeeper.ssl.clientHostnameVerification",
        "zookeeper.ssl.authProvider",
        "zookeeper.ssl.sslProvider",
        "zookeeper.ssl.allowReverseDnsLookup",
        "zookeeper.ssl.handshakeDetectionTimeoutMillis",
    };
    for (size_t i = 0; i < sizeof(harmless) / sizeof(harmless[0]); i++) {
        if (has_prefix(key, harmless[i])) {
            return false;
        }
    }
    return strcasestr(key, "zookeeper.ssl.") || strcasestr(key, "client.secur");
}

/* Returns a message that explains why the current property cannot be applied, or NULL if it is
 * acceptable. o describes the property's key, and is NULL if the key is unknown. */
static const char *find_fault(const struct load *l, const struct option *o)
{
    const char *key = properties_key(&l->reader);
    const char *value = properties_value(&l->reader);
    if (!o) {
        return invisible_find(key)           ? invisible_find(key)
               : is_unsupported_tls_key(key) ? "unknown TLS key; `man zkcli` lists the keys"
                                             : NULL;
    }
    if (o->kind == IS_NOT_HTTPS) {
        return !*value || strcasecmp(value, "https") == 0 ? NULL : "must be HTTPS or empty";
    }
    if (o->kind == IS_TEXT) {
        return NULL;
    }
    bool is_true = strcasecmp(value, "true") == 0;
    if (!is_true && !value_is_off(value)) {
        return "must be true or false, without quotes or a comment";
    }
    bool turns_tls_off = o->offset == AT(has_tls) && !is_true && l->security->has_tls;
    return turns_tls_off ? "is false, but -o tls or an earlier line turns TLS on" : NULL;
}

static bool take_property(struct load *l)
{
    const char *key = properties_key(&l->reader);
    const char *value = properties_value(&l->reader);
    const struct option *o = find(key);
    const char *fault = find_fault(l, o);
    if (fault) {
        report(l, fault);
        return false;
    }
    if (!o) {
        if (has_prefix(key, "zookeeper.sasl.") || has_prefix(key, "java.security.")) {
            report(l, "has no effect");
        }
        return true;
    }
    if (value_warning(value)) {
        report(l, value_warning(value));
    }
    if (o->offset == AT(has_tls)) {
        l->is_tls_off = value_is_off(value);
    } else if (has_prefix(key, "zookeeper.ssl.") && *value && !value_is_off(value) &&
               !l->tls_key_line) {
        l->tls_key_line = l->reader.line;
    }
    store(l->security, o, value);
    return true;
}

static bool take_properties(struct load *l)
{
    const char *fault = NULL;
    int more;
    bool is_empty = true;
    while ((more = properties_next(&l->reader, &fault)) > 0) {
        is_empty = false;
        if (!take_property(l)) {
            return false;
        }
    }
    if (more < 0) {
        fprintf(stderr, "zkcli: %s: line %d: %s\n", l->file, l->reader.line, fault);
        return false;
    }
    if (is_empty) {
        fprintf(stderr, "zkcli: %s: has no settings\n", l->file);
    }
    if (l->tls_key_line > 0 && !l->security->has_tls && !l->is_tls_off) {
        fprintf(stderr,
                "zkcli: %s: line %d: this TLS setting needs zookeeper.client.secure=true; "
                "set it to false for a plain connection\n",
                l->file, l->tls_key_line);
        return false;
    }
    return true;
}

/* Clears the TLS settings that have text values, and resets host name verification. This is called
 * when the configuration file turns TLS off, because ZooKeeper's Java client then ignores the other
 * TLS settings too. */
static void drop_tls(struct security *s)
{
    for (size_t i = 0; i < sizeof(properties) / sizeof(properties[0]); i++) {
        if (strncmp(properties[i].name, "zookeeper.ssl.", 14) == 0 &&
            properties[i].kind == IS_TEXT) {
            store(s, &properties[i], "");
        }
    }
    s->any_name = false;
}

bool security_options_load(struct security *s, const char *file)
{
    char *text;
    int len;
    if (!data_file_read(file, &text, &len)) {
        return false;
    }
    bool had_any_name = s->any_name;
    struct load l = { .security = s, .file = file };
    properties_init(&l.reader, text, (size_t)len);
    bool ok = take_properties(&l);
    if (l.is_tls_off) {
        drop_tls(s);
    } else if (!s->has_tls) {
        s->any_name = had_any_name;
    }
    if (s->ignores_jaas) {
        free(s->jaas);
        s->jaas = NULL;
    }
    properties_fini(&l.reader);
    explicit_bzero(text, (size_t)len);
    free(text);
    return ok;
}
