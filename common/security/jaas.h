/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_JAAS_H
#define COMMON_SECURITY_JAAS_H

/*
 * Parses a JAAS configuration, in which ZooKeeper's servers and clients find their passwords and
 * keytabs:
 *
 *      Server {
 *          org.apache.zookeeper.server.auth.DigestLoginModule required
 *          user_bob="secret";
 *      };
 *
 * The syntax follows Java's ConfigFile, but is stricter. For example, a word must not begin with a
 * typographic quote. Java's system properties do not exist here, so a value that contains ${NAME}
 * is an error, but only in the section that the caller requests. ${/} is allowed, and is a slash.
 *
 * This module is pure (it does no I/O). It never copies a password, because the parsed section
 * points into the caller's text. To read a file, use common/security/jaas_file.h.
 */
#include <stddef.h>

struct jaas_option {
    char *name;
    char *value;
};

/* One section of a JAAS configuration. If the section has several login modules, their options are
 * merged into one array. */
struct jaas_section {
    /* The class name of the first login module, or "" if there is none. Like the names and values
     * of the options, it is borrowed from the parsed text. */
    const char *module;
    struct jaas_option *options; /* owned; the options in the order in which the file lists them */
    size_t option_count;
};

/*
 * Parses the JAAS configuration in `text`, and finds the section called `name`. The text is
 * modified in place, and must outlive the section. Returns 1 if the section exists, and 0 if it
 * does not. After a result of 1, the caller frees *out with jaas_section_fini.
 *
 * On an error, returns -1 and sets *error to a message that the caller frees. The message gives the
 * file, the line and the cause. It quotes nothing from the text except the name of an option.
 */
int jaas_parse(char *text, size_t len, const char *file, const char *name, struct jaas_section *out,
               char **error);
void jaas_section_fini(struct jaas_section *s);

/* Returns the value of the named option, or NULL if the section has no such option. */
const char *jaas_get(const struct jaas_section *s, const char *name);

enum jaas_mechanism { JAAS_UNKNOWN_MODULE, JAAS_PASSWORD, JAAS_KERBEROS };
/* Returns the authentication mechanism that the section's login module selects. */
enum jaas_mechanism jaas_get_mechanism(const struct jaas_section *s);
/* The names of the supported login modules, for use in error messages. */
#define JAAS_MODULES "DigestLoginModule, PlainLoginModule, ScramLoginModule or Krb5LoginModule"

#endif
