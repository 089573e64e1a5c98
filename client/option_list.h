/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_OPTION_LIST_H
#define CLIENT_OPTION_LIST_H

/* Parses the argument of -o in zkcli and `zkserver verify`, which accepts the same TLS and login
 * options as a mount. */
#include "client/security.h"

/* Parses an option list such as "tls,tls_ca=ca.pem" into s. A backslash escapes the next character.
 * Returns NULL on success, or an error message that the caller frees. */
char *option_list_parse(struct security *s, const char *list);

#endif
