/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_SECURITY_H
#define CLIENT_SECURITY_H

/*
 * A client's TLS and authentication settings: validates them and loads the files that they name. Any thread.
 */
#include <stdbool.h>

#include "common/security/tls_context.h"
#include "client/auth_file.h"

/* The texts are owned; NULL: not set. */
struct security {
    bool has_tls;
    bool any_name;            /* skip host name verification */
    char *password_file;      /* of all the files that have no password of their own */
    struct tls_options files; /* without a trust store: the system's CAs */
    struct auth_list auths;   /* credentials; the scheme "sasl" is a SASL password login */
    char *jaas;               /* path of a JAAS file */
    char *jaas_section;       /* of it; NULL: "Client" */
    bool ignores_jaas;        /* the JAAS file is set but not used */
    bool has_kerberos;        /* log in with Kerberos */
    char *keytab;             /* NULL: use the ticket from kinit */
    char *ticket_cache;       /* NULL: the default credential cache */
    char *principal;          /* NULL: the first principal in the keytab */
    char *service;            /* first part of the servers' principals, or a whole one; NULL: "zookeeper" */
    char *server;             /* one principal for all servers, overriding service; may be NULL */
};

/* The identity under which the servers know the client. */
struct identity {
    bool has_login;     /* by SASL; if not, the next two have no meaning */
    bool is_super;      /* superuser */
    char name[256];     /* "": not known */
    char subject[1024]; /* of the client certificate; "": none */
};

void security_fini(struct security *s);
void security_copy(struct security *to, const struct security *from);
/* Takes the login that the JAAS file names, if one is set. 0, or -EINVAL with *error as below. */
int security_read_jaas(struct security *s, char **error);
/* NULL, or which login options conflict. */
const char *security_check_login(const struct security *s);
/* Validates the settings and reads their files. 0, or -EINVAL with *error one line that the caller frees. */
int security_check(const struct security *s, char **error);
/* Call before starting threads: excludes the secrets from core dumps and selects the credential cache. 0, or -EINVAL
 * with *error as above. */
int security_begin(struct security *s, char **error);
/* Reads the files as they are now. NULL: no TLS is wanted, or *error says what is wrong, as above. */
struct tls_context *security_load_tls(const struct security *s, char **error);
/* Replaces *current, which may be NULL, with the files as they are now. If they cannot be used, or their certificate is
 * invalid while the current one is valid, it stays and the cause is returned, which the caller frees. */
char *security_reload_tls(const struct security *s, struct tls_context **current);

bool security_has_login(const struct security *s);
/* Fills in the identity as far as the settings determine it. */
void security_name_login(const struct security *s, struct identity *out);
/* A server's Kerberos principal, service/host. The realm comes from krb5.conf. */
struct server_name {
    char service[64];
    char host[256];
};
/* host: the configured name, without a port. */
void security_name_server(const struct security *s, const char *host, struct server_name *out);

#endif
