/* SPDX-License-Identifier: Apache-2.0 */
#include "client/option_list.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/redact.h"
#include "common/spelling.h"
#include "common/xalloc.h"

enum kind {
    FLAG,      /* the option's field is a bool */
    TEXT,      /* the option's field is a char * */
    AUTH_FILE, /* the option's field is a struct auth_list */
};

struct option {
    const char *name;
    enum kind kind;
    size_t offset; /* offset of the option's field in struct security */
};

#define AT(field) offsetof(struct security, field)

static const struct option options[] = {
    { "tls", FLAG, AT(has_tls) },
    { "tls_any_name", FLAG, AT(any_name) },
    { "tls_ca", TEXT, AT(files.trust_store.location) },
    { "tls_cert", TEXT, AT(files.key_store.location) },
    { "tls_key", TEXT, AT(files.key_store.key_location) },
    { "tls_password_file", TEXT, AT(password_file) },
    { "kerberos", FLAG, AT(has_kerberos) },
    { "kerberos_keytab", TEXT, AT(keytab) },
    { "kerberos_principal", TEXT, AT(principal) },
    { "kerberos_ccache", TEXT, AT(ticket_cache) },
    { "kerberos_service", TEXT, AT(service) },
    { "jaas", TEXT, AT(jaas) },
    { "auth_file", AUTH_FILE, AT(auths) },
};

static char *store(struct security *s, const struct option *o, const char *value)
{
    void *field = (char *)s + o->offset;
    char *error = NULL;
    if (o->kind == FLAG && value) {
        error = xasprintf("-o %s takes no value", o->name);
    } else if (o->kind == FLAG) {
        *(bool *)field = true;
    } else if (!value || !*value) {
        error = xasprintf("-o %s: expected %s=FILE", o->name, o->name);
    } else if (o->kind == TEXT) {
        free(*(char **)field);
        *(char **)field = xstrdup(value);
    } else {
        auth_list_fini(field);
        auth_file_read(value, field, &error);
    }
    return error;
}

static char *describe_unknown(const struct spelling *s)
{
    char *shown = redact_unknown(s->typed, s->best);
    char *error;
    if (auth_file_is_meant(s->typed)) {
        error = xasprintf("-o %s: there is no such option; " AUTH_FILE_ADVICE, shown);
    } else if (s->best) {
        error = xasprintf("-o %s: there is no such option; did you mean %s?", shown, s->best);
    } else {
        error = xasprintf("-o %s: there is no such option", shown);
    }
    free(shown);
    return error;
}

static char *parse_option(struct security *s, char *text)
{
    char *value = strchr(text, '=');
    if (value) {
        *value++ = '\0';
    }
    struct spelling spelling = { .typed = text };
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        if (strcmp(options[i].name, text) == 0) {
            return store(s, &options[i], value);
        }
        spelling_offer(&spelling, options[i].name);
    }
    return describe_unknown(&spelling);
}

char *option_list_parse(struct security *s, const char *list)
{
    char *error = NULL;
    while (!error && *list) {
        struct buf option = BUF_EMPTY;
        for (; *list && *list != ','; list++) {
            list += *list == '\\' && list[1];
            buf_append(&option, list, 1);
        }
        list += *list == ',';
        char *text = buf_take_str(&option);
        error = *text ? parse_option(s, text) : NULL;
        free(text);
    }
    return error;
}
