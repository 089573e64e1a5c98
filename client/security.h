/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_SECURITY_H
#define CLIENT_SECURITY_H

/* How the servers are to be spoken to: what the user says of it, and the files that he names. Any thread. */
#include <stdbool.h>

#include "common/security/tls_context.h"
#include "client/auth_file.h"

/* The texts are owned; NULL: not set. */
struct security {
    bool has_tls;
    bool any_name;            /* a server's certificate need not name it */
    char *password_file;      /* of all the files that have no password of their own */
    struct tls_options files; /* no trust store: the authorities of the system */
    struct auth_list auths;   /* who we say that we are; "sasl" logs in by its password */
    char *jaas;               /* a file of Java's that says how we log in */
    char *jaas_section;       /* of it; NULL: "Client" */
    bool ignores_jaas;        /* there is one, and it is for others */
    bool has_kerberos;        /* we log in by a ticket */
    char *keytab;             /* that gets it; NULL: kinit does */
    char *ticket_cache;       /* where it is then; NULL: where Kerberos has it */
    char *principal;          /* whose it is; NULL: the first one's of the key tab */
    char *service;            /* first part of the servers' principals, or a whole one; NULL: "zookeeper" */
    char *server;             /* the whole one of all servers, which goes first; NULL: each has its own */
};

/* Whom the servers take us for. */
struct identity {
    bool has_login;     /* by SASL; if not, the next two have no meaning */
    bool is_super;      /* he may do everything */
    char name[256];     /* "": not known */
    char subject[1024]; /* of the certificate that we show; "": none */
};

void security_fini(struct security *s);
void security_copy(struct security *to, const struct security *from);
/* Takes the login that the JAAS file names, if one is set. 0, or -EINVAL with *error as below. */
int security_read_jaas(struct security *s, char **error);
/* NULL, or what does not fit together in the login. */
const char *security_check_login(const struct security *s);
/* Whether it fits together, and the files can be read. 0, or -EINVAL with *error one line that the caller frees. */
int security_check(const struct security *s, char **error);
/* Before the process has threads: keeps its secrets out of core dumps, and says where its tickets are. 0, or -EINVAL with
 * *error as above. */
int security_begin(struct security *s, char **error);
/* Reads the files as they are now. NULL: no TLS is wanted, or *error says what is wrong, as above. */
struct tls_context *security_load_tls(const struct security *s, char **error);
/* Replaces *current, which may be NULL, with the files as they are now. If they cannot be used, or their certificate is
 * invalid while the current one is valid, it stays and the cause is returned, which the caller frees. */
char *security_reload_tls(const struct security *s, struct tls_context **current);

bool security_has_login(const struct security *s);
/* What can be told of the login before it. */
void security_name_login(const struct security *s, struct identity *out);
/* What Kerberos calls a server: service/host. Its realm is what krb5.conf says. */
struct server_name {
    char service[64];
    char host[256];
};
/* host: as the user writes it, without a port. */
void security_name_server(const struct security *s, const char *host, struct server_name *out);

#endif
