/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_OPTION_LIST_H
#define CLIENT_OPTION_LIST_H

/* The argument of -o in zkcli and `zkserver verify`: the TLS and login options of a mount. */
#include "client/security.h"

/* Adds a list such as "tls,tls_ca=ca.pem" to s. A backslash escapes the next character. Returns
 * NULL, or an error that the caller frees. */
char *option_list_parse(struct security *s, const char *list);

#endif
