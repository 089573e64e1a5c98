/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_SECURITY_OPTIONS_H
#define CLI_SECURITY_OPTIONS_H

/* Parses the TLS and authentication settings that zkcli uses to connect to the servers. Both
 * functions add their settings to s. If the input is invalid, they print the cause on standard
 * error and return false. */
#include <stdbool.h>

#include "client/security.h"

/* Parses a comma-separated list of the security options that `zkfs -o` also accepts, such as
 * "tls,tls_ca=ca.pem". A backslash escapes the next character, such as a comma. */
bool security_options_parse(struct security *s, const char *list);
/* Loads a file of Java properties, as zkCli.sh does for -client-configuration. Properties that do
 * not concern TLS or authentication are ignored, but an invisible character in a key is an
 * error. */
bool security_options_load(struct security *s, const char *file);

#endif
