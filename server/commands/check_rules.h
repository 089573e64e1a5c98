/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_CHECK_RULES_H
#define SERVER_COMMANDS_CHECK_RULES_H

/* Names the findings of `zkserver check`, and derives findings from the facts of check_facts.h. A
 * new finding is ordinary if the set-up cannot work, or can lose or expose data, and strict if it
 * is a matter of policy. This module is pure (it does no I/O). */
#include "common/findings.h"
#include "server/commands/check_facts.h"

enum check {
    CHECK_MISTYPED_MEMBER,
    CHECK_VOLATILE,
    CHECK_ACLS_OFF,
    CHECK_REJECTED_CERTIFICATE,
    CHECK_FOREIGN_ADDRESS,
    CHECK_LOOPBACK_NAME,
    CHECK_UNRESOLVED_MEMBER,
    CHECK_TWO_VOTERS,
    CHECK_TEMPORARY_DIRECTORY,
    CHECK_READABLE_DATA,
    CHECK_READABLE_SECRET,
    CHECK_OPEN_ROOT,
    CHECK_CLEARTEXT_QUORUM,
    CHECK_CLEARTEXT_LOGIN,
    CHECK_EXPIRING_CERTIFICATE,
    CHECK_LOCAL_CLIENTS_ONLY,
    CHECK_CONFIG_WARNING,
    CHECK_COUNT,
};

extern const char *const check_names[CHECK_COUNT];

/* Records in f the findings that follow from the facts, and the checks for which the facts are not
 * sufficient. */
void check_rules_apply(const struct check_facts *facts, struct findings *f);

#endif
