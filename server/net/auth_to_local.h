/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_AUTH_TO_LOCAL_H
#define SERVER_NET_AUTH_TO_LOCAL_H

/*
 * Parses and applies the rules of security.auth_to_local, which map a Kerberos principal to a short
 * name. The syntax is Hadoop's:
 *
 *      RULE:[2:$1.$2@$0](hdfs\..*@EXAMPLE\.COM)s/\..*$//L
 *            |   |              |                 |     `- convert the result to lower case
 *            |   |              |                 `- a substitution; append g to replace all
 *            |   |              `- a regular expression that must match the whole string
 *            |   `- builds a string: $0 is the realm, $1 and $2 are the components
 *            `- the rule applies only to principals with this many components
 *
 * The rule DEFAULT yields the first component if the principal is in the default realm. The first
 * rule that matches is used. Regular expressions have Perl's syntax, which is nearly the same as
 * Java's. This module performs no I/O, and any thread may use the rules once they are parsed.
 */
#include <stdbool.h>

struct auth_to_local;

/* Parses a list of rules. On a syntax error, returns NULL and sets *error to a message that names
 * the rule and the problem. The caller frees the message. */
struct auth_to_local *auth_to_local_parse(const char *text, char **error);
/* Frees the rules. Accepts NULL. */
void auth_to_local_free(struct auth_to_local *l);

/* The components of a Kerberos principal of the form PRIMARY[/HOST]@REALM. */
struct principal_parts {
    const char *realm;
    const char *primary;
    const char *host; /* NULL if the principal has no host component */
};

/* Returns the principal's short name, which the caller frees. Returns NULL if no rule matches, if
 * the matching rule cannot be evaluated, or if its result is empty or contains "/" or "@". Those
 * two characters are reserved for full principals. */
char *auth_to_local_apply(const struct auth_to_local *l, const struct principal_parts *p,
                          const char *default_realm);

#endif
