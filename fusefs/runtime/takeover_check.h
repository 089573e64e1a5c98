/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_TAKEOVER_CHECK_H
#define FUSEFS_RUNTIME_TAKEOVER_CHECK_H

/* What a successor must have in common with its predecessor. fusefs_check_state compares it. */
#include <stdint.h>

struct buf;
struct fusefs_options;
struct journal_header;

/* Writes it to the header. */
void takeover_check_describe(struct journal_header *header, const struct fusefs_options *options,
                             const char *ensemble);

/* Returns a hash of all that decides whom the servers take the mount for; never 0. */
int64_t takeover_check_hash_login(const struct fusefs_options *options);
/* Returns that of the daemon which has written the log; 0 if it has saved none. */
int64_t takeover_check_find_login(const struct buf *log);

#endif
