/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_HTTP_ORIGIN_H
#define SERVER_ADMIN_HTTP_ORIGIN_H

/*
 * Decides whether a browser's request comes from the server's own web page, or was triggered by
 * another site. Another site can trigger a request with a form or a script, or by making its own
 * host name resolve to this server's address (DNS rebinding). This module does no I/O.
 */
#include <stdbool.h>
#include <stddef.h>

/* The HTTP headers that show where a request comes from. A field is NULL if the request does not
 * have that header. */
struct http_origin {
    const char *host;      /* Host: the host that the request is addressed to */
    const char *forwarded; /* X-Forwarded-Host: the original Host, if a proxy is in between */
    const char *origin;    /* Origin: the site of the page that made the request */
    const char *fetch; /* Sec-Fetch-Site: whether the browser considers the request cross-site */
    /* Accept-Language, which is taken as the sign that the client is a browser. */
    const char *language;
};

/* Returns true if a web page of another site has made the request. */
bool http_origin_is_foreign(const struct http_origin *site);

/* Returns the host name that a browser has put in the Host header, and sets *len to its length. The
 * caller must check that the name belongs to this server. Returns NULL if no check is needed,
 * because the host is missing, is an IP address or is localhost, or because the client is not a
 * browser. */
const char *http_origin_claimed_name(const struct http_origin *site, size_t *len);

#endif
