/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CONFIG_CONFIG_SECURITY_H
#define SERVER_CONFIG_CONFIG_SECURITY_H

/*
 * Lines of zoo.cfg that are errors, not warnings, because ignoring them would leave the server less protected than the file
 * says. Names are without the prefix `zookeeper.`. Pure.
 */
#include <stdbool.h>

/* Why the server cannot obey this line, as a constant string; NULL if it can, or if ignoring it is safe. */
const char *config_security_refusal(const char *name, const char *value);

/* Whether ignoring a misspelling of this key, with this value, would drop a protection. */
bool config_security_is_at_stake(const char *name, const char *value);

#endif
