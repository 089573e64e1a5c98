/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_ADMIN_CREDENTIALS_H
#define SERVER_ADMIN_ADMIN_CREDENTIALS_H

/* The credentials of an HTTP client that requests a privileged operation. The client's
 * Authorization header selects the authentication scheme, and the strings of the other schemes are
 * NULL. The struct owns all its strings. */
#include <sys/socket.h>

struct admin_credentials {
    char *user; /* from the scheme `digest USER:PASSWORD', or from HTTP Basic authentication */
    char *password;
    /* For the scheme `x509', this is the subject of the client's certificate, in Java's format. */
    char *subject;
    /* For the scheme `ip', this is the client's address. For other schemes its family is
     * AF_UNSPEC. */
    struct sockaddr_storage address;
};

void admin_credentials_fini(struct admin_credentials *a);

#endif
