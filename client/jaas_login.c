/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the login from a JAAS file into the same settings that the login options would set. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/security/jaas_file.h"
#include "common/xalloc.h"
#include "client/security.h"

static bool is_true(const struct jaas_section *section, const char *option)
{
    const char *value = jaas_get(section, option);
    return value && strcasecmp(value, "true") == 0;
}

/* Sets the field unless it already has a value, because the user's own options take precedence. */
static void set(char **field, const char *value)
{
    *field = *field || !value ? *field : xstrdup(value);
}

static const char *take_password(struct security *s, const struct jaas_section *section)
{
    const char *user = jaas_get(section, "username");
    const char *password = jaas_get(section, "password");
    if (!user || !password) {
        return "username and password are needed";
    }
    if (auth_list_find(&s->auths, "sasl")) {
        return NULL; /* the user's own SASL credentials take precedence */
    }
    char *credentials = xasprintf("%s:%s", user, password);
    auth_list_add(&s->auths, "sasl", credentials);
    explicit_bzero(credentials, strlen(credentials));
    free(credentials);
    return NULL;
}

static const char *take_ticket(struct security *s, const struct jaas_section *section)
{
    if (is_true(section, "useKeyTab")) {
        if (!jaas_get(section, "keyTab")) {
            return "keyTab is needed";
        }
        set(&s->keytab, jaas_get(section, "keyTab"));
        set(&s->principal, jaas_get(section, "principal"));
    } else {
        set(&s->ticket_cache, jaas_get(section, "ticketCache"));
    }
    s->has_kerberos = true;
    return NULL;
}

static const char *take_section(struct security *s, const struct jaas_section *section)
{
    switch (jaas_get_mechanism(section)) {
    case JAAS_PASSWORD:
        return take_password(s, section);
    case JAAS_KERBEROS:
        return take_ticket(s, section);
    case JAAS_UNKNOWN_MODULE:
        break;
    }
    return *section->module ? "unknown login module; use " JAAS_MODULES
                            : "the section has no login module";
}

int security_read_jaas(struct security *s, char **error)
{
    if (!s->jaas) {
        return 0;
    }
    struct jaas_file file = { .text = NULL };
    const char *name = s->jaas_section ? s->jaas_section : "Client";
    int found = jaas_file_read(s->jaas, name, &file, error);
    if (found < 0) {
        return -EINVAL;
    }
    const char *fault = found ? take_section(s, &file.section) : "there is no such section";
    if (fault) {
        *error = xasprintf("%s: %s: %s", s->jaas, name, fault);
    }
    jaas_file_fini(&file);
    return fault ? -EINVAL : 0;
}
