/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_MEMBER_LIST_H
#define CLIENT_MEMBER_LIST_H

/* Extracts the client addresses of the ensemble's members from the text of /zookeeper/config
 * (docs/dev/quorum-protocol.md, section 1). The module does no I/O. */
#include <stdbool.h>
#include <stddef.h>

enum { MEMBER_LIST_MAX = 64 };

struct member_list_rules {
    /* The port to use for a member whose line in /zookeeper/config names no TLS port. It is NULL if
     * the mount does not use TLS. */
    const char *port;
    /* True if the ensemble runs on this host. If it does not, loopback addresses are skipped,
     * because they would lead to the wrong server. */
    bool is_local;
};

/* Returns a comma-separated list of up to MEMBER_LIST_MAX client addresses, in the form that
 * hosts_split takes. Lines that are malformed or have no client port are skipped, so the list may
 * be empty. The caller frees the result. */
char *member_list_parse(const char *text, size_t len, const struct member_list_rules *rules);

/* Returns true if the host is "localhost" or the IPv6 loopback address, or begins with "127.". No
 * name is resolved. A port may follow the host, and an IPv6 address must be in brackets. */
bool member_list_is_loopback(const char *host);

#endif
