/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_HTTP_FETCH_H
#define COMMON_SECURITY_HTTP_FETCH_H

/* One request by HTTP or HTTPS, which ends at a deadline. OpenSSL speaks HTTP and cannot wait on its own: its select(2) knows
 * no descriptors above 1023, of which a server has many. Any thread that may wait. */
#include <openssl/bio.h>
#include <stdatomic.h>
#include <stddef.h>

struct authority_request {
    const char *url;
    BIO *body;             /* for a POST; NULL: a GET */
    const char *body_type; /* as Content-Type */
    const char *type;      /* of the answer; NULL: any */
    size_t bytes_max;      /* of the answer */
    int wait_ms; /* for all of it; for the connection no more than AUTHORITY_CONNECT_MS of that */
    const atomic_bool *is_stopping; /* ends it soon */
};

enum { AUTHORITY_CONNECT_MS = 3000 };

/* Returns the response body, which the caller frees, or NULL. The response to a POST must be DER. That to a GET can be
 * rewound with BIO_reset. A GET follows up to five redirects (301, 302) that keep the scheme, as Java does. */
BIO *http_fetch(const struct authority_request *r);

#endif
