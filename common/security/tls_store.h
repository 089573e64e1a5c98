/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_TLS_STORE_H
#define COMMON_SECURITY_TLS_STORE_H

/* Configures OpenSSL with a key store or a trust store, in the formats of tls_file.h. Any thread. */
#include <openssl/ssl.h>

#include "common/security/tls_options.h"

/* What goes wrong is told as one line without the key's name; the caller frees it. */

/* Our key, its certificate and those between it and its authority become ctx's. False: *error says
 * why. */
bool tls_store_load_key(SSL_CTX *ctx, const struct tls_store_options *o, char **error);
/* The CAs become those whose certificates ctx accepts. Of a PKCS12 file with trusted entries only those count, as in
 * Java; a server never trusts the chain of a private key entry. False: *error says why. */
bool tls_store_load_trust(SSL_CTX *ctx, const struct tls_store_options *o, bool is_client,
                          char **error);

#endif
