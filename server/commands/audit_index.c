/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/audit_index.h"

#include <stdlib.h>
#include <string.h>

#include "common/line_read.h"
#include "common/list.h"
#include "common/proto/path.h"
#include "common/xalloc.h"

enum field { SESSION, USER, IP, ZNODE, ZXID, FIELD_COUNT };

/* Splits an audit line into its key=value fields at the tabs. A value never contains a tab, because
 * the server escapes tabs. */
static void split_fields(char *text, const char *values[FIELD_COUNT])
{
    static const char *const keys[] = { "session=", "user=", "ip=", "znode=", "zxid=" };
    for (char *field; (field = strsep(&text, "\t\n")) != NULL;) {
        for (int i = 0; i < FIELD_COUNT; i++) {
            if (strncmp(field, keys[i], strlen(keys[i])) == 0) {
                values[i] = field + strlen(keys[i]);
            }
        }
    }
}

static void add_line(struct htable *index, char *line, const char *root)
{
    /* The audit line of a reconfig does not name a znode, so the znode's path defaults to the
     * argument `root`. */
    const char *v[FIELD_COUNT] = { [ZNODE] = root };
    char *fields = strstr(line, " audit session=");
    if (!fields) {
        return;
    }
    split_fields(fields + strlen(" audit "), v);
    struct slice path = path_normal(slice_of_str(v[ZNODE]));
    if (!v[SESSION] || !v[USER] || !v[IP] || !v[ZXID] ||
        !(slice_eq_str(path, root) || path_is_below(path, root))) {
        return;
    }
    int64_t zxid = (int64_t)strtoull(v[ZXID], NULL, 16);
    int64_t session_id = (int64_t)strtoull(v[SESSION], NULL, 16);
    if (audit_index_find(index, zxid, session_id)) {
        return;
    }
    size_t user_bytes = strlen(v[USER]) + 1;
    size_t ip_bytes = strlen(v[IP]) + 1;
    struct audit_identity *id = xmalloc(sizeof(*id) + user_bytes + ip_bytes);
    id->zxid = zxid;
    id->session_id = session_id;
    memcpy(id->user, v[USER], user_bytes);
    id->ip = memcpy(id->user + user_bytes, v[IP], ip_bytes);
    htable_insert(index, &id->by_zxid, hash_u64((uint64_t)zxid, 0));
}

int audit_index_read(struct htable *index, FILE *log, const char *root)
{
    char *line = NULL;
    size_t cap = 0;
    ssize_t len;
    while ((len = line_read(&line, &cap, AUDIT_LINE_BYTES_MAX, log)) > 0) {
        add_line(index, line, root);
    }
    free(line);
    return (int)len;
}

const struct audit_identity *audit_index_find(const struct htable *index, int64_t zxid,
                                              int64_t session_id)
{
    uint64_t hash = hash_u64((uint64_t)zxid, 0);
    for (struct hlink *l = htable_first(index, hash); l; l = hlink_next(l, hash)) {
        const struct audit_identity *id = list_entry(l, struct audit_identity, by_zxid);
        if (id->zxid == zxid && id->session_id == session_id) {
            return id;
        }
    }
    return NULL;
}

static void free_identity(struct hlink *link, void *arg)
{
    (void)arg;
    free(list_entry(link, struct audit_identity, by_zxid));
}

void audit_index_fini(struct htable *index)
{
    htable_drain(index, free_identity, NULL);
    htable_fini(index);
}
