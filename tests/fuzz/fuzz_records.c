/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Any bytes as each record of zookeeper.jute, as a txn and as a vote: what can be read is written, and what was
 * written reads and writes as the same.
 */
#include <stdint.h>
#include <string.h>

#include "common/assert.h"
#include "common/proto/notification.h"
#include "common/proto/txn.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

/* Reads one of its kind and writes it; false: these bytes are none. */
typedef bool rewrite_fn(const uint8_t *data, size_t len, struct buf *out);

#define REWRITE(name, FIELDS)                                                                      \
    static bool rewrite_##name(const uint8_t *data, size_t len, struct buf *out)                   \
    {                                                                                              \
        struct wire w;                                                                             \
        struct name r;                                                                             \
        wire_init(&w, data, len);                                                                  \
        if (!name##_decode(&w, &r)) {                                                              \
            return false;                                                                          \
        }                                                                                          \
        name##_encode(out, &r);                                                                    \
        return true;                                                                               \
    }
JUTE_RECORDS(REWRITE)

static bool rewrite_txn(const uint8_t *data, size_t len, struct buf *out)
{
    struct txn txn;
    if (!txn_decode(data, len, &txn)) {
        return false;
    }
    txn_encode(out, &txn);
    return true;
}

static bool rewrite_notification(const uint8_t *data, size_t len, struct buf *out)
{
    struct notification n;
    if (!notification_decode(data, len, &n)) {
        return false;
    }
    n.version = NOTIFICATION_VERSION; /* the form that is written */
    notification_encode(out, &n);
    return true;
}

#define NAME(name, FIELDS) rewrite_##name,
static rewrite_fn *const kinds[] = { JUTE_RECORDS(NAME) rewrite_txn, rewrite_notification };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct buf first = BUF_EMPTY;
    struct buf second = BUF_EMPTY;
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        buf_reset(&first);
        buf_reset(&second);
        if (!kinds[i](data, len, &first)) {
            continue;
        }
        zk_assert(kinds[i](buf_head(&first), buf_readable(&first), &second));
        zk_assert(buf_readable(&first) == buf_readable(&second));
        zk_assert(memcmp(buf_head(&first), buf_head(&second), buf_readable(&first)) == 0);
    }
    buf_fini(&first);
    buf_fini(&second);
    return 0;
}
