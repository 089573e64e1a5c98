/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_SASL_IDENTITY_H
#define SERVER_NET_SASL_IDENTITY_H

/*
 * Loads the credentials for one kind of SASL login from a section of the JAAS file.
 *
 * With GSSAPI, the section names this server's Kerberos principal. With DIGEST-MD5, a section for
 * incoming logins lists all users and their passwords, and a section for outgoing logins holds this
 * server's own user and password.
 *
 * In ZooKeeper, each section has a single mechanism, and the protocol does not transmit the
 * mechanism's name. Once the credentials are loaded, any thread may read them.
 */
#include <stdbool.h>

#include "common/security/jaas_file.h"
#include "common/security/kerberos_ticket.h"
#include "server/net/principal_name.h"

struct sasl_identity_options {
    const char *path; /* the path of the JAAS file */
    const char *section;
    /* For DIGEST-MD5, the service and the domain on which client and server must agree. */
    const char *service;
    const char *domain;
    struct principal_rules names;
    /* If not NULL, the password of the user "super", which overrides the JAAS file. */
    const char *super_password;
    /* For outgoing logins, the peer's Kerberos principal as SERVICE/HOST, where _HOST stands for
     * the peer's host name. NULL selects incoming logins. */
    const char *peer_principal;
    /* The directory for the Kerberos replay cache, if the cache's default directory is not
     * writable. */
    const char *data_dir;
};

struct sasl_identity {
    struct jaas_file file; /* owned; holds the passwords */
    bool is_kerberos;
    /* The service name and the host name of the side that accepts the login. Both are owned. */
    char *service;
    char *host;
    /* The user and password for outgoing DIGEST-MD5 logins. Both are NULL for incoming logins and
     * for Kerberos. The strings `user`, `password` and `principal` point into `file`. */
    const char *user;
    const char *password;
    const char *principal; /* this server's Kerberos principal; NULL unless is_kerberos */
    const char *keytab;    /* NULL selects the default keytab */
    char *default_realm;   /* owned; the default Kerberos realm */
    char *replay_cache;    /* owned; NULL selects the default replay cache */
    struct principal_rules names;
    /* Borrowed. If not NULL, it overrides the JAAS file's password for the user "super". */
    const char *super_password;
};

/* Loads a section of the JAAS file into *out. Returns 1 on success, or 0 if the file has no such
 * section. On failure, logs an error and returns -EINVAL. */
int sasl_identity_open(const struct sasl_identity_options *o, struct sasl_identity *out);
/* Frees the identity's contents. Accepts a zeroed struct. */
void sasl_identity_close(struct sasl_identity *i);

/* Returns the user's password, or NULL if there is no such user. */
const char *sasl_identity_password(const struct sasl_identity *i, const char *user, size_t len);

/* Returns a member's host name in lower case, as it appears in Kerberos principals. The caller
 * frees the result. */
char *sasl_identity_principal_host(const char *host);
/* Returns the parameters for a Kerberos login to the member on the given host. The result borrows
 * strings from both arguments. */
struct kerberos_login sasl_identity_kerberos_login(const struct sasl_identity *i, const char *host);

#endif
