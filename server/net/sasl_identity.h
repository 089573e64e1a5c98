/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_SASL_IDENTITY_H
#define SERVER_NET_SASL_IDENTITY_H

/*
 * What this server knows of one kind of SASL login, from a section of the JAAS file:
 *
 *                         DIGEST-MD5                        GSSAPI
 *      others log in      all users and their passwords     our Kerberos principal
 *      we log in          our user and password             our Kerberos principal
 *
 * ZooKeeper has one mechanism per section, and does not name it on the wire.
 *
 * Read once, then any thread.
 */
#include <stdbool.h>

#include "common/security/jaas_file.h"
#include "common/security/kerberos_ticket.h"
#include "server/net/principal_name.h"

struct sasl_identity_options {
    const char *path;    /* of the JAAS file */
    const char *section;
    const char *service; /* this and the next: what both sides of DIGEST-MD5 must agree in */
    const char *domain;
    struct principal_rules names;
    const char *super_password; /* of the user `super', whatever the file says; NULL: as the file says */
    /* Where we log in by Kerberos: the other side's SERVICE/HOST, _HOST being its name. NULL: others log in. */
    const char *peer_principal;
    const char *data_dir; /* for Kerberos' replay cache, if its default directory is read-only */
};

struct sasl_identity {
    struct jaas_file file; /* owned; has the passwords */
    bool is_kerberos;
    char *service;       /* owned, as the host; of the side where one logs in */
    char *host;
    const char *user;    /* ours, as the next two; borrowed from the file; NULL: others log in, or is_kerberos */
    const char *password;
    const char *principal; /* NULL: not is_kerberos */
    const char *keytab;  /* NULL: Kerberos' default */
    char *default_realm; /* owned; of Kerberos */
    char *replay_cache;  /* owned; NULL: Kerberos' default */
    struct principal_rules names;
    const char *super_password; /* borrowed; NULL: the file has it, if any */
};

/* 1: here it is; 0: the file has no such section; -EINVAL: an ERROR line says what is wrong. */
int sasl_identity_open(const struct sasl_identity_options *o, struct sasl_identity *out);
/* Zeros are fine. */
void sasl_identity_close(struct sasl_identity *i);

/* NULL: there is no such user. */
const char *sasl_identity_password(const struct sasl_identity *i, const char *user, size_t len);

/* A member's host as principals have it, in lower case. The caller frees it. */
char *sasl_identity_principal_host(const char *host);
/* The login at the member on that host. It borrows from both arguments. */
struct kerberos_login sasl_identity_kerberos_login(const struct sasl_identity *i, const char *host);

#endif
