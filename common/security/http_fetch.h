/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_HTTP_FETCH_H
#define COMMON_SECURITY_HTTP_FETCH_H

/*
 * Performs one blocking HTTP or HTTPS request with a deadline, to download a CRL or query an OCSP
 * responder. OpenSSL implements the protocol, but this module waits for the socket itself, because
 * OpenSSL uses select(2), which cannot handle descriptors above 1023. This module is thread-safe.
 */
#include <openssl/bio.h>
#include <stdatomic.h>
#include <stddef.h>

struct http_fetch_request {
    const char *url;
    BIO *body;             /* the body of a POST, or NULL for a GET */
    const char *body_type; /* the Content-Type of the body */
    const char *type;      /* the required Content-Type of the response, or NULL for any */
    size_t bytes_max;      /* the maximum size of the response */
    /* The timeout for the whole request. Connecting may use at most HTTP_FETCH_CONNECT_MS of this
     * time. A slow DNS lookup is not interrupted, and can exceed both limits. */
    int wait_ms;
    const atomic_bool *is_stopping; /* setting this flag cancels the request */
};

enum { HTTP_FETCH_CONNECT_MS = 3000 };

/* Sends the request. Returns the response body, which the caller frees, or NULL on failure. The
 * response to a POST must be DER. The response to a GET can be rewound with BIO_reset. As in Java,
 * a GET follows up to five redirects (301, 302), provided that they keep the URL's scheme. */
BIO *http_fetch(const struct http_fetch_request *r);

#endif
