/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_JAAS_H
#define COMMON_SECURITY_JAAS_H

/*
 * Parses a JAAS configuration, in which ZooKeeper's servers and clients find their passwords and keytabs:
 *
 *      Server {
 *          org.apache.zookeeper.server.auth.DigestLoginModule required
 *          user_bob="secret";
 *      };
 *
 * The syntax is that of Java's ConfigFile. One difference: Java's properties do not exist here, so a value with
 * ${NAME} is an error, but only in the section that is asked for.
 *
 * Pure: memory only, and no copy of a password: the section points into the text. common/security/jaas_file.h reads a file.
 */
#include <stddef.h>

struct jaas_option {
    char *name;
    char *value;
};

/* A section may have several modules: their options stand here together. */
struct jaas_section {
    const char *module;          /* class name of the first, or ""; borrowed, as the options */
    struct jaas_option *options; /* owned; in the order of the file */
    size_t option_count;
};

/* Finds the section of that name. The text is changed and must outlive the section. 1: here it is, free it with
 * jaas_section_fini; 0: there is none; -1: *error says what is wrong, in which line of file, and never has a word from
 * the text but the name of an option. The caller frees it. */
int jaas_parse(char *text, size_t len, const char *file, const char *name, struct jaas_section *out,
               char **error);
void jaas_section_fini(struct jaas_section *s);

/* The value of an option; NULL: it is not there. */
const char *jaas_get(const struct jaas_section *s, const char *name);

enum jaas_mechanism { JAAS_UNKNOWN_MODULE, JAAS_PASSWORD, JAAS_KERBEROS };
/* The mechanism that the section's login module selects. */
enum jaas_mechanism jaas_get_mechanism(const struct jaas_section *s);
/* The supported modules, for error messages. */
#define JAAS_MODULES "DigestLoginModule, PlainLoginModule, ScramLoginModule or Krb5LoginModule"

#endif
