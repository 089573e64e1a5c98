/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_TLS_OPTIONS_H
#define COMMON_SECURITY_TLS_OPTIONS_H

/*
 * What an operator may say about TLS on one kind of port: the keys `ssl.*` for clients and `ssl.quorum.*` between
 * servers; and the user of a mount about its connections. The texts belong to whoever has filled it in; NULL: not set.
 */
#include <stdbool.h>

enum tls_client_auth {
    TLS_CLIENT_AUTH_NEED, /* who connects must show a certificate that our trust store confirms */
    TLS_CLIENT_AUTH_WANT, /* who shows one must show one that it confirms */
    TLS_CLIENT_AUTH_NONE, /* nobody is asked for one */
};

/* A key store (our private key and its certificates) or a trust store (the authorities). */
struct tls_store_options {
    char *location;
    char *type;          /* as Java names it: PEM, PKCS12 ...; only checked, the content decides */
    char *password;      /* of the file or of the private key in it */
    char *password_path; /* a file that holds it, and goes first */
    char *key_location;  /* a file with the private key, if that is not in the store */
};

struct tls_options {
    bool is_client; /* it may have no certificate to show */
    struct tls_store_options key_store;
    struct tls_store_options trust_store;
    int client_auth;         /* enum tls_client_auth */
    char *protocol;          /* TLSv1.2, TLSv1.3 or TLS, which is both */
    char *enabled_protocols; /* several, comma-separated; goes before protocol */
    char *ciphersuites;      /* comma-separated, as the RFCs and Java name them */
    int handshake_timeout_ms;
    bool checks_revocation;  /* no certificate may stand on its authority's list (CRL) */
    bool asks_responders;    /* OCSP; before the lists */
    bool verifies_hostname; /* a certificate must name a configured server, or that of a client its address */
};

#endif
