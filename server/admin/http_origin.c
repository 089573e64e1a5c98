/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/http_origin.h"

#include <string.h>
#include <strings.h>

static bool is_site_of(const char *origin, const char *host)
{
    const char *site = strstr(origin, "://");
    return site && host && strcasecmp(site + 3, host) == 0;
}

bool http_origin_is_foreign(const struct http_origin *site)
{
    /* The Sec-Fetch-Site header takes precedence over the Origin header, because a web page cannot
     * forge Sec-Fetch-Site, and a proxy forwards it. */
    if (site->fetch) {
        return strcmp(site->fetch, "same-origin") != 0 && strcmp(site->fetch, "none") != 0;
    }
    return site->origin && !is_site_of(site->origin, site->host) &&
           !is_site_of(site->origin, site->forwarded);
}

const char *http_origin_claimed_name(const struct http_origin *site, size_t *len)
{
    const char *host = site->host;
    if (!site->language || !host || host[0] == '[') {
        return NULL;
    }
    *len = strcspn(host, ":");
    bool is_address = strspn(host, "0123456789.") >= *len;
    bool is_local = *len == strlen("localhost") && strncasecmp(host, "localhost", *len) == 0;
    return is_address || is_local ? NULL : host;
}
