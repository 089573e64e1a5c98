/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_AUDIT_INDEX_H
#define SERVER_COMMANDS_AUDIT_INDEX_H

/* Reads the audit lines in server logs (server/admin/audit.h), and builds an index that gives the
 * user and the IP address of each write by its zxid. All other lines of the logs are skipped. */
#include <stdio.h>

#include "common/htable.h"

struct audit_identity {
    struct hlink by_zxid;
    int64_t zxid;
    int64_t session_id;
    const char *ip; /* points into the storage of user[], after the user's name */
    char user[];
};

enum { AUDIT_LINE_BYTES_MAX = 64 << 20 };

/* Reads a server log, and adds each audited client write to the index if its znode is in the
 * subtree at `root`. Pass "" as root for the whole tree. Returns 0, -EFBIG for a line that is too
 * long, or another -errno. */
int audit_index_read(struct htable *index, FILE *log, const char *root);
/* Returns the identity from the audit line that has this zxid and this session id, or NULL if there
 * is no such line. The zxid alone is not enough, because a zxid may be reused after a restore. */
const struct audit_identity *audit_index_find(const struct htable *index, int64_t zxid,
                                              int64_t session_id);
void audit_index_fini(struct htable *index);

#endif
