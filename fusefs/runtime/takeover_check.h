/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_TAKEOVER_CHECK_H
#define FUSEFS_RUNTIME_TAKEOVER_CHECK_H

/* What a successor must have in common with its predecessor. fusefs_check_state compares it. */
struct fusefs_options;
struct journal_header;

/* Writes it to the header. */
void takeover_check_describe(struct journal_header *header, const struct fusefs_options *options,
                             const char *ensemble);

#endif
