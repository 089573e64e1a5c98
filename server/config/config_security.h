/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CONFIG_CONFIG_SECURITY_H
#define SERVER_CONFIG_CONFIG_SECURITY_H

/*
 * Identifies the lines of zoo.cfg that must cause an error instead of a warning, because ignoring
 * them would leave the server less protected than the file says. Callers pass key names without the
 * prefix `zookeeper.`. The module does no I/O.
 */
#include <stdbool.h>

/* Returns a static string that explains why the server cannot honour this setting. Returns NULL if
 * the server can honour the setting, or can safely ignore it. */
const char *config_security_refusal(const char *name, const char *value);

/* Returns true if the key is one of the security settings that config_security.c lists, such as
 * ssl.* and audit.enable, and value differs from its default. Ignoring such a setting because its
 * key was misspelled could leave the server less protected. name is the correct spelling of the
 * key. */
bool config_security_is_at_stake(const char *name, const char *value);

#endif
