/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_ADMIN_CREDENTIALS_H
#define SERVER_ADMIN_ADMIN_CREDENTIALS_H

/* Who asks over HTTP for what not everybody may have. He says in the header Authorization how he proves it; what belongs to the
 * other ways is NULL. All text is owned. */
#include <sys/socket.h>

struct admin_credentials {
    char *user; /* `digest USER:PASSWORD', or HTTP's Basic authentication */
    char *password;
    char *subject; /* `x509': of the certificate that he has shown, as Java writes it */
    struct sockaddr_storage address; /* `ip': of his end of the connection; else AF_UNSPEC */
};

void admin_credentials_fini(struct admin_credentials *a);

#endif
