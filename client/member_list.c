/* SPDX-License-Identifier: Apache-2.0 */
#include "client/member_list.h"

#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/hosts.h"
#include "common/xalloc.h"

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Returns the length of the host part of "host:port", including the brackets of an IPv6 address. */
static size_t host_len(const char *text)
{
    const char *bracket = *text == '[' ? strchr(text, ']') : NULL;
    return bracket ? (size_t)(bracket + 1 - text) : strcspn(text, ":");
}

static bool is_one_of(const char *text, const char *const *hosts)
{
    size_t len = host_len(text);
    while (*hosts && !(strlen(*hosts) == len && has_prefix(text, *hosts))) {
        hosts++;
    }
    return *hosts != NULL;
}

bool member_list_is_loopback(const char *host)
{
    static const char *const names[] = { "localhost", "[::1]", "[0:0:0:0:0:0:0:1]", NULL };
    return has_prefix(host, "127.") || is_one_of(host, names);
}

static bool is_wildcard(const char *host)
{
    static const char *const names[] = { "0.0.0.0", "[::]", "[0:0:0:0:0:0:0:0]", NULL };
    return is_one_of(host, names);
}

/* Parses a line of the form "server.N=HOST:PORT:PORT[:ROLE];[[HOST:]PORT][;[HOST:]TLS-PORT]", and
 * modifies the line in doing so. Returns the member's client address as normalised by hosts_parse,
 * or NULL if the line has no usable address. */
static char *parse_line(char *line, const struct member_list_rules *rules)
{
    char *equals = has_prefix(line, "server.") ? strchr(line, '=') : NULL;
    char *secure = equals ? strchr(equals, ';') : NULL;
    if (!secure) {
        return NULL;
    }
    secure++;
    const char *client = strsep(&secure, ";");
    const char *other_port = rules->port;
    if (rules->port && secure && secure[0]) {
        client = secure;
        other_port = NULL;
    }
    bool has_host = client[host_len(client)] == ':';
    const char *host = has_host && !is_wildcard(client) ? client : equals + 1;
    const char *port = has_host ? client + host_len(client) + 1 : client;
    if (is_wildcard(host) || (member_list_is_loopback(host) && !rules->is_local)) {
        return NULL;
    }
    char *written = xasprintf("%.*s:%s", (int)host_len(host), host, other_port ? other_port : port);
    char *address = NULL;
    char *error = NULL;
    if (!strpbrk(written, ",/") && hosts_parse(written, &address, &error) != 0) {
        free(error);
    }
    free(written);
    return address;
}

char *member_list_parse(const char *text, size_t len, const struct member_list_rules *rules)
{
    struct buf list = BUF_EMPTY;
    char *lines = xstrndup(text, len);
    char *rest = NULL;
    int count = 0;
    for (char *line = strtok_r(lines, "\r\n", &rest); line && count < MEMBER_LIST_MAX;
         line = strtok_r(NULL, "\r\n", &rest)) {
        char *address = parse_line(line, rules);
        if (address) {
            buf_printf(&list, "%s%s", count++ > 0 ? "," : "", address);
        }
        free(address);
    }
    free(lines);
    return buf_take_str(&list);
}
