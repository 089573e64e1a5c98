/* SPDX-License-Identifier: Apache-2.0 */
#include "server/core/identity.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/core/zxid.h"
#include "common/proto/opcode.h"
#include "common/proto/txn.h"

/* The top byte of an id is the version of its derivation. Ids of other versions count as unknown. */
enum { ID_VERSION = 1, ID_VERSION_SHIFT = 56 };

enum { BUILT_IN_ZNODES = 4, LINE_BYTES_MAX = 64 };

static const char key[] = "\n#database=1,";

/* ---- the id ---------------------------------------------------------------------------------- */

/* FNV-1a. The result is stored, so it must not depend on the build or the byte order. */
static uint64_t hash_znode(const struct znode *n)
{
    struct buf bytes = BUF_EMPTY;
    uint64_t hash = 0xcbf29ce484222325;
    put_long(&bytes, n->stat.czxid);
    put_long(&bytes, n->stat.ctime_ms);
    buf_append(&bytes, n->name, (size_t)n->name_len);
    for (size_t i = 0; i < bytes.len; i++) {
        hash = (hash ^ bytes.data[i]) * 0x100000001b3;
    }
    buf_fini(&bytes);
    return hash;
}

int64_t identity_assign(const struct data_tree *t)
{
    int64_t oldest = INT64_MAX;
    uint64_t sum = 0; /* a multi creates several znodes with one zxid */
    for (const struct znode *n = t->root->first_child; n; n = n->next_sibling) {
        if (n->stat.czxid > 0 && n->stat.czxid <= oldest) {
            sum = (n->stat.czxid == oldest ? sum : 0) + hash_znode(n);
            oldest = n->stat.czxid;
        }
    }
    uint64_t id = (uint64_t)ID_VERSION << ID_VERSION_SHIFT | sum >> (64 - ID_VERSION_SHIFT);
    return oldest == INT64_MAX ? 0 : (int64_t)id;
}

/* The stored cversion counts creations; /zookeeper is a child that was never created. */
int64_t identity_derive(const struct data_tree *t)
{
    int32_t created = t->root->stat.cversion;
    return created > 0 && created == t->root->num_children - 1 ? identity_assign(t) : 0;
}

static int64_t known_id(int64_t id)
{
    return id > 0 && id >> ID_VERSION_SHIFT == ID_VERSION ? id : 0;
}

/* ---- the content ----------------------------------------------------------------------------- */

static bool has_data(const struct data_tree *t)
{
    const struct persisted_stat *root = &t->root->stat;
    return data_tree_count(t) > BUILT_IN_ZNODES || root->version != 0 || root->aversion != 0;
}

static bool may_change_znodes(const struct proposal *p)
{
    struct wire w;
    struct txn_header hdr;
    wire_init(&w, p->entry.data, p->entry.len);
    return !txn_header_decode(&w, &hdr) ||
           (hdr.type != OP_CREATE_SESSION && hdr.type != OP_CLOSE_SESSION && hdr.type != OP_ERROR);
}

static bool has_unapplied_writes(const struct data_tree *t, const struct history *h)
{
    bool has = t->last_zxid < h->delivered_zxid;
    list_for_each (it, &h->inflight) {
        has = has || may_change_znodes(list_entry(it, struct proposal, line));
    }
    return has;
}

struct identity identity_of(const struct data_tree *t, const struct history *h,
                            int64_t current_epoch)
{
    if (h->logged_zxid < 0) {
        return (struct identity){ 0 }; /* it abstains, and takes any leader's tree (D1) */
    }
    int64_t epoch_start = zxid_make(current_epoch, 0);
    struct identity own = { known_id(t->database_id), IDENTITY_DATA,
                            h->logged_zxid > epoch_start ? h->logged_zxid : epoch_start };
    if (!has_data(t) && !has_unapplied_writes(t, h)) {
        own.content = t->root->stat.cversion == 0 ? IDENTITY_UNUSED : IDENTITY_EMPTY;
    }
    return own;
}

/* ---- comparing ------------------------------------------------------------------------------- */

/* A replica that is as far as one with an id has the txn that the id is derived from. */
static bool has_missed_origin(const struct identity *unused, const struct identity *other)
{
    return unused->content == IDENTITY_UNUSED && unused->id == 0 && other->id != 0 &&
           other->zxid > 0 && unused->zxid >= other->zxid;
}

enum identity_verdict identity_compare(const struct identity *own, const struct identity *other,
                                       bool other_leads)
{
    if (has_missed_origin(own, other)) {
        return IDENTITY_YIELD;
    }
    if (has_missed_origin(other, own)) {
        return IDENTITY_PREVAIL;
    }
    if (own->id == 0 || other->id == 0 || own->id == other->id) {
        return IDENTITY_ACCEPT;
    }
    if (own->content == IDENTITY_DATA) {
        return other->content == IDENTITY_DATA ? IDENTITY_CONFLICT : IDENTITY_PREVAIL;
    }
    return other->content == IDENTITY_DATA || other_leads ? IDENTITY_YIELD : IDENTITY_ACCEPT;
}

/* ---- text ------------------------------------------------------------------------------------ */

void identity_print(const struct identity *identity, struct buf *out)
{
    if (identity->id != 0 || (identity->content == IDENTITY_UNUSED && identity->zxid > 0)) {
        buf_printf(out, "%s%" PRIx64 ",%x,%" PRIx64, key, (uint64_t)identity->id,
                   (unsigned)identity->content, (uint64_t)identity->zxid);
    }
}

struct identity identity_parse(struct slice text)
{
    const struct identity none = { 0 };
    size_t size = slice_size(text);
    const uint8_t *found = size > 0 ? memmem(text.data, size, key, strlen(key)) : NULL;
    if (!found) {
        return none;
    }
    char line[LINE_BYTES_MAX] = { 0 };
    size_t left = size - (size_t)(found - text.data) - strlen(key);
    memcpy(line, found + strlen(key), left < sizeof(line) ? left : sizeof(line) - 1);
    int64_t fields[3];
    const char *at = line;
    for (int i = 0; i < 3; i++) {
        char *end;
        fields[i] = strtoll(at, &end, 16);
        bool is_ended = i < 2 ? *end == ',' : *end == '\0' || *end == '\n';
        if (end == at || !is_ended || fields[i] < 0) {
            return none;
        }
        at = end + 1;
    }
    if (fields[1] > IDENTITY_DATA) {
        return none;
    }
    return (struct identity){ known_id(fields[0]), (enum identity_content)fields[1], fields[2] };
}
