/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_CORE_AUDIT_PARTS_H
#define CTL_CORE_AUDIT_PARTS_H

/* Declares what audit.c shares with audit_strict.c. No other file includes this header. */
#include "ctl/core/audit.h"

/* Reasons why a check cannot be run. The summary groups the checks that have the same reason. */
#define AUDIT_NO_SAMPLE     "the mount could not read from a server"
#define AUDIT_OTHER_NETWORK "the daemon is in another network namespace"

bool audit_is_set(const struct audit_input *in, const char *key);
bool audit_is_writable(const struct audit_input *in);
/* Returns the path of a sampled znode as the user sees it below the mount point. */
const char *audit_shown_path(const char *path);
/* Returns " (and N more in the sample)" for a finding that names one of `count` znodes, or an empty
 * string if there is only one. The caller frees the result. */
char *audit_describe_others(uint64_t count);
/* Returns the address of a listed server that is Apache's, or NULL. If the result is NULL, *doubt
 * says why a server might still be Apache's, or is NULL if none can be. The caller frees *doubt. */
const char *audit_find_apache(const struct audit_input *in, char **doubt);

/* Runs the checks whose findings count only with --strict. */
void audit_run_strict(const struct audit_input *in, struct findings *f);

#endif
