/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CONFIG_STRICT_MEMBERSHIP_H
#define SERVER_CONFIG_STRICT_MEMBERSHIP_H

/*
 * Saves the zoo.cfg setting strictMembership as the file dataDir/strictMembership, so that the
 * setting still applies after zoo.cfg has been overwritten. The file is stored next to myid, where
 * `zkserver initialize` and `zkserver restore` do not remove it.
 * config/membership.h enforces the setting.
 */
#include <stdbool.h>

#include "server/config/config.h"

/* Returns the value of strictMembership in zoo.cfg. If zoo.cfg lacks that key, returns whether the
 * file dataDir/strictMembership exists. */
bool strict_membership_is_on(const struct config *cfg);
/* Returns whether strict_membership_save would have to create or remove the file
 * dataDir/strictMembership. */
bool strict_membership_is_unsaved(const struct config *cfg);
/* Durably creates or removes the file dataDir/strictMembership, to match zoo.cfg. If only that
 * file turns the setting on, logs a message. The caller must hold the lock on the data directory.
 * Returns 0, or -errno after logging an error. */
int strict_membership_save(const struct config *cfg);

#endif
