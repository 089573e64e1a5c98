/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/config_security.h"

#include <fnmatch.h>
#include <stddef.h>
#include <string.h>
#include <strings.h>

#include "common/value_check.h"
#include "server/config/config_keys.h"

static bool matches(const char *pattern, const char *text)
{
    return fnmatch(pattern, text, 0) == 0;
}

/* Returns true if the key matches one of the patterns below, which cover settings that enable or
 * restrict authentication, encryption or auditing. */
static bool is_protective(const char *name)
{
    static const char *const patterns[] = {
        "ssl.*",
        "sslQuorum",
        "secureClientPortAddress",
        "sessionRequireClientSASLAuth",
        "enforce.auth.*",
        "quorum.auth.*",
        "java.security.*",
        "DigestAuthenticationProvider.enabled",
        "admin.forceHttps",
        "admin.needClientAuth",
        "admin.snapshot.enabled",
        "admin.restore.enabled",
        "metricsProvider.httpsPort",
        "metricsProvider.ssl.*",
        "audit.enable",
    };
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
        if (matches(patterns[i], name)) {
            return true;
        }
    }
    return false;
}

bool config_security_is_at_stake(const char *name, const char *value)
{
    const char *usual = config_key_find(name)->default_text;
    return is_protective(name) && strcasecmp(value, usual ? usual : "") != 0;
}

/* Returns true if the setting is a security switch that is off by default, and its value is not
 * clearly true or false. Apache's server reads values such as `true # comment` and `yes` as false,
 * which would silently leave the protection off. Security switches that are on by default are not
 * checked, because false is their stricter value. */
static bool is_unclear_switch(const char *name, const char *value)
{
    const struct config_key *key = config_key_find(name);
    return key && key->kind == CONFIG_SWITCH && is_protective(name) &&
           strcmp(key->default_text, "false") == 0 && strcasecmp(value, "true") != 0 &&
           !value_is_off(value);
}

const char *config_security_refusal(const char *name, const char *value)
{
    static const struct {
        const char *name; /* an fnmatch pattern for the key */
        /* An fnmatch pattern for the values that are accepted, because they match what the server
         * does anyway. */
        const char *harmless;
        const char *refusal;
    } unsupported[] = {
        { "ssl.quorum.server.trustStore.*", "",
          "not supported; ssl.quorum.trustStore.* is used in both directions" },
        { "ssl.quorum.client.keyStore.*", "",
          "not supported; ssl.quorum.keyStore.* is used in both directions" },
        { "ssl.*context.supplier.class", "",
          "Java classes cannot be loaded; set keyStore.location and trustStore.location" },
        { "ssl.authProvider", "x509", "only x509 is supported" },
        { "authProvider.*", "org.apache.zookeeper.server.auth.*",
          "Java classes cannot be loaded; the schemes are digest, ip, sasl and x509" },
    };
    if (*value == '\0') {
        return NULL;
    }
    for (size_t i = 0; i < sizeof(unsupported) / sizeof(unsupported[0]); i++) {
        if (matches(unsupported[i].name, name) && !matches(unsupported[i].harmless, value)) {
            return unsupported[i].refusal;
        }
    }
    if (strcmp(name, "fips-mode") == 0 && !value_is_off(value)) {
        return "there is no FIPS mode, and DIGEST-MD5 logins would be accepted; remove the line";
    }
    return is_unclear_switch(name, value) ? "must be true or false" : NULL;
}
