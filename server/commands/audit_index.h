/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_AUDIT_INDEX_H
#define SERVER_COMMANDS_AUDIT_INDEX_H

/* The identities in the audit lines of server logs (server/admin/audit.h), by zxid. Other lines are skipped. */
#include <stdio.h>

#include "common/htable.h"

struct audit_identity {
    struct hlink by_zxid;
    int64_t zxid;
    int64_t session_id;
    const char *ip; /* points into user */
    char user[];
};

/* Adds the clients' writes at or below root, which is "" for the whole tree. 0 or -errno. */
int audit_index_read(struct htable *index, FILE *log, const char *root);
/* NULL if no line has both: after a restore, a zxid alone may recur. */
const struct audit_identity *audit_index_find(const struct htable *index, int64_t zxid,
                                              int64_t session_id);
void audit_index_fini(struct htable *index);

#endif
