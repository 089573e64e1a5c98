/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_SECURITY_OPTIONS_H
#define CLI_SECURITY_OPTIONS_H

/* How the user says what the servers are to be spoken to with. Each adds to s. False: standard error says what is
 * wrong. */
#include <stdbool.h>

#include "client/security.h"

/* The options of `zkfs -o` that are about this: "tls,tls_ca=ca.pem". A backslash takes its meaning from a comma. */
bool security_options_parse(struct security *s, const char *list);
/* The file of zkCli.sh's -client-configuration: Java properties, of which other ones are nothing to us. */
bool security_options_load(struct security *s, const char *file);

#endif
