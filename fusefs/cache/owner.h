/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_OWNER_H
#define FUSEFS_CACHE_OWNER_H

/* The ensemble and the identity that a disk cache belongs to. */
#include <stdbool.h>
#include <stdint.h>

struct security;

enum { OWNER_SALT_BYTES = 16, OWNER_HASH_BYTES = 32 };

/* Whether two connection strings have the same chroot and a server in common. So members can be replaced one by one. */
bool owner_is_same_ensemble(const char *a, const char *b);

enum owner_proof {
    OWNER_BY_NAMES, /* the set of schemes and user names, which a new password does not change */
    OWNER_BY_CREDENTIALS, /* with the passwords, in the file's order; all that releases before 0.2.0 know */
};

/* Hashes the logins, the certificate's subject and the Kerberos principal. Reads their files, and uses no network. */
void owner_hash_identity(const struct security *s, enum owner_proof proof,
                         const uint8_t salt[OWNER_SALT_BYTES], uint8_t out[OWNER_HASH_BYTES]);

#endif
