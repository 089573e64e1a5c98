/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_HTTP_FETCH_H
#define COMMON_SECURITY_HTTP_FETCH_H

/*
 * One blocking HTTP or HTTPS request with a deadline, for CRLs and OCSP. OpenSSL implements the protocol; the waiting is
 * done here, because OpenSSL's select(2) cannot handle descriptors above 1023. Thread-safe.
 */
#include <openssl/bio.h>
#include <stdatomic.h>
#include <stddef.h>

struct http_fetch_request {
    const char *url;
    BIO *body;             /* for a POST; NULL: a GET */
    const char *body_type; /* as Content-Type */
    const char *type;      /* of the response; NULL: any */
    size_t bytes_max;      /* of the response */
    int wait_ms;           /* total; connecting takes at most HTTP_FETCH_CONNECT_MS of it */
    const atomic_bool *is_stopping; /* cancels the request */
};

enum { HTTP_FETCH_CONNECT_MS = 3000 };

/* Returns the response body, which the caller frees, or NULL. The response to a POST must be DER. That to a GET can be
 * rewound with BIO_reset. A GET follows up to five redirects (301, 302) that keep the scheme, as Java does. */
BIO *http_fetch(const struct http_fetch_request *r);

#endif
