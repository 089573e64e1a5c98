/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CONFIG_LOGIN_SECTIONS_H
#define SERVER_CONFIG_LOGIN_SECTIONS_H

/*
 * Loads the sections of the JAAS file that the configuration needs. They define which clients and
 * members may log in to this server with SASL, and which identity this server uses to log in to
 * other members. Any thread may call these functions.
 */
#include <stdbool.h>

#include "server/config/config.h"
#include "server/net/sasl_identity.h"

/* The loaded sections of the JAAS file. A section that is missing or not needed is zeroed. */
struct login_sections {
    struct sasl_identity clients;
    /* The sections `members` and `self` are loaded only in an ensemble that sets
     * quorum.auth.enableSasl. */
    struct sasl_identity members;
    struct sasl_identity self;
};

/* Loads the JAAS sections that cfg needs into *out. is_alone is true if the server has no other
 * members. Returns 0, or -EINVAL after logging an error, in which case nothing is left open. */
int login_sections_open(const struct config *cfg, bool is_alone, struct login_sections *out);
/* Releases the sections. It is safe to pass a zeroed struct. */
void login_sections_close(struct login_sections *s);

#endif
