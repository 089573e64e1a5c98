/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out what an ACL permits this session by sending a trial request. Only the server knows
 * which ACL entries match a session, because that depends on the session's address, on its logins,
 * and on whether it is the super user. */
#include <stdlib.h>

#include "cli/import.h"
#include "common/xalloc.h"

struct probe_result {
    struct hlink link;
    int rc;
    bool may_fill;
    int32_t len;
    uint8_t acl[];
};

void acl_probe_init(struct acl_probe *probe, struct client *client)
{
    probe->client = client;
    htable_init(&probe->results);
}

static void free_result(struct hlink *link, void *arg)
{
    (void)arg;
    free(link);
}

void acl_probe_fini(struct acl_probe *probe)
{
    htable_drain(&probe->results, free_result, NULL);
    htable_fini(&probe->results);
}

static void ask(struct client *c, const char *path, struct vec acl, struct probe_result *result)
{
    enum { COUNT = 5 };
    char *child = xasprintf("%s/x", path);
    const struct import_op ops[COUNT] = {
        { IMPORT_CREATE, slice_of_str(path), SLICE_NULL, acl, 0 },
        /* This check succeeds only if the ACL gives the session the read permission. */
        { IMPORT_CHECK, slice_of_str(path), .number = 0 },
        { IMPORT_CREATE, slice_of_str(child), SLICE_NULL, acl, 0 },
        { IMPORT_DELETE, slice_of_str(child), .number = 0 },
        /* This check expects version 1, but the new znode has version 0. The check therefore always
         * fails, and the multi changes nothing. */
        { IMPORT_CHECK, slice_of_str(path), .number = 1 },
    };
    struct buf encoded = BUF_EMPTY;
    for (size_t i = 0; i < COUNT; i++) {
        import_op_encode(&encoded, &ops[i]);
    }
    c->is_probing = true;
    struct answer *a = import_send(c, &encoded, COUNT);
    c->is_probing = false;
    int rc = client_wait(c, a, 0);
    result->may_fill = rc == ZBADVERSION || (rc != ZNOAUTH && import_failed_index(a, COUNT) > 0);
    result->rc = import_failed_index(a, COUNT) > 0 ? ZOK : rc;
    answer_free(a);
    buf_fini(&encoded);
    free(child);
}

int acl_probe_run(struct acl_probe *probe, const char *path, struct vec acl, bool *may_fill)
{
    uint64_t hash = hash_bytes(acl.raw.data, slice_size(acl.raw), 0);
    for (struct hlink *l = htable_first(&probe->results, hash); l; l = hlink_next(l, hash)) {
        const struct probe_result *known = (const struct probe_result *)l;
        if (slice_eq((struct slice){ known->acl, known->len }, acl.raw)) {
            *may_fill = known->may_fill;
            return known->rc;
        }
    }
    struct probe_result *result = xcalloc(1, sizeof(*result) + slice_size(acl.raw));
    result->len = acl.raw.len;
    memcpy(result->acl, acl.raw.data, slice_size(acl.raw));
    htable_insert(&probe->results, &result->link, hash);
    ask(probe->client, path, acl, result);
    *may_fill = result->may_fill;
    return result->rc;
}
