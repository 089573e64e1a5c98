/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CACHE_OWNER_H
#define FUSEFS_CACHE_OWNER_H

/* Identifies the ensemble and the client identity that a disk cache belongs to, so that a mount
 * does not serve data that were cached for another ensemble or identity. */
#include <stdbool.h>
#include <stdint.h>

struct security;

enum { OWNER_SALT_BYTES = 16, OWNER_HASH_BYTES = 32 };

/* Returns true if two connection strings have the same chroot and at least one server in common.
 * One common server is enough, so that members can be replaced one at a time. */
bool owner_is_same_ensemble(const char *a, const char *b);

enum owner_proof {
    /* Hashes the set of schemes and user names, so a password change keeps the identity. */
    OWNER_BY_NAMES,
    /* Hashes the logins with their passwords, in the order of the credentials file. A stored cache
     * may have only this hash. It is never written, because it helps to guess the passwords. */
    OWNER_BY_CREDENTIALS,
};

/* Computes a salted hash of the mount's logins, its certificate's subject and its Kerberos
 * principal. May read the files that hold them, but does not use the network. */
void owner_hash_identity(const struct security *s, enum owner_proof proof,
                         const uint8_t salt[OWNER_SALT_BYTES], uint8_t out[OWNER_HASH_BYTES]);

#endif
