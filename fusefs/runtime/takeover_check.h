/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_TAKEOVER_CHECK_H
#define FUSEFS_RUNTIME_TAKEOVER_CHECK_H

/* Describes the properties that a new daemon must share with the previous daemon in order to take
 * over its mount. fusefs_check_state compares them. */
#include <stdint.h>

struct buf;
struct fusefs_options;
struct journal_header;

/* Writes to the journal header the properties that a takeover must preserve: the PID namespace, the
 * fixed mount options and the ensemble. */
void takeover_check_describe(struct journal_header *header, const struct fusefs_options *options,
                             const char *ensemble);

/* Returns a hash of the mount's login: its credentials, whether it uses Kerberos, its principal,
 * and the paths of its keytab and certificate. The result is never 0. */
int64_t takeover_check_hash_login(const struct fusefs_options *options);
/* Returns the login hash that a daemon saved in this journal log, or 0 if it saved none. */
int64_t takeover_check_find_login(const struct buf *log);

#endif
