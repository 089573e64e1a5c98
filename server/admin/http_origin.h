/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_HTTP_ORIGIN_H
#define SERVER_ADMIN_HTTP_ORIGIN_H

/*
 * Whether a browser asks for the server's own page, or has been led here by another site: by a form or a script there, or
 * by a name that the other site has made to mean this address (DNS rebinding). Pure.
 */
#include <stdbool.h>
#include <stddef.h>

/* What a request says of itself; NULL: nothing. */
struct http_origin {
    const char *host;      /* Host: whom the client asks */
    const char *forwarded; /* X-Forwarded-Host: whom it has asked, if a proxy is between */
    const char *origin;    /* Origin: where the page comes from that asks */
    const char *fetch;     /* Sec-Fetch-Site: what the browser thinks of it */
    const char *language;  /* Accept-Language: each browser sends it, and nothing that is none */
};

/* Whether a page of another site has made the request. */
bool http_origin_is_foreign(const struct http_origin *site);

/* Returns the host name by which a browser asks, which must be one of this server's; *len is its length. NULL: nothing is to
 * be checked, since it is an address or localhost, or the client is no browser. */
const char *http_origin_claimed_name(const struct http_origin *site, size_t *len);

#endif
