/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_MEMBER_LIST_H
#define CLIENT_MEMBER_LIST_H

/* Finds the members' client addresses in the text of /zookeeper/config (quorum-protocol 1). Pure. */
#include <stdbool.h>
#include <stddef.h>

enum { MEMBER_LIST_MAX = 64 };

struct member_list_rules {
    /* Not NULL if the mount uses TLS: the port of a member whose line names no TLS port. */
    const char *port;
    /* The ensemble runs on this host. Otherwise a loopback address would lead to another server, and is skipped. */
    bool is_local;
};

/* Returns up to MEMBER_LIST_MAX addresses for hosts_split, or "". Lines that are malformed or have no client port are skipped.
 * The caller frees it. */
char *member_list_parse(const char *text, size_t len, const struct member_list_rules *rules);

/* Whether a host name or numeric address, with or without brackets and port, stands for the loopback interface. */
bool member_list_is_loopback(const char *host);

#endif
