/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/znode_edit.h"

#include <stdlib.h>

#include "common/proto/client_frames.h"
#include "common/proto/metadata.h"
#include "common/proto/opcode.h"
#include "common/proto/records.h"
#include "common/xalloc.h"

/* No other answer begins with it. */
enum { EDIT_XID = 1, CLOSE_XID = 2 };

enum { SESSION_TIMEOUT_MS = 10000 };

void znode_edit_free(struct znode_edit *e)
{
    if (!e) {
        return;
    }
    free(e->path);
    free(e->user);
    free(e->password);
    buf_fini(&e->acl);
    free(e);
}

/* ---- what is sent ---------------------------------------------------------------------------- */

static void print_auth(const struct znode_edit *e, struct buf *out)
{
    struct buf proof = BUF_EMPTY;
    buf_printf(&proof, "%s:%s", e->user, e->password);
    client_frame_put_auth(out, "digest", (struct slice){ proof.data, (int32_t)proof.len });
    buf_fini(&proof);
}

static bool is_metadata(const struct acl *entry)
{
    if (!slice_eq_str(entry->scheme, METADATA_SCHEME)) {
        return false;
    }
    char *id = xstrndup((const char *)entry->id.data, slice_size(entry->id));
    bool is_entry = metadata_is_entry(METADATA_SCHEME, id);
    free(id);
    return is_entry;
}

void znode_edit_inherit_acl(struct znode_edit *e, struct vec parent_acl)
{
    struct wire w;
    wire_init_vec(&w, parent_acl);
    for (int32_t i = 0; i < parent_acl.count; i++) {
        struct acl entry;
        acl_decode(&w, &entry);
        if (!is_metadata(&entry)) {
            acl_encode(&e->acl, &entry);
            e->acl_count++;
        }
    }
}

static void print_create(const struct znode_edit *e, struct buf *out)
{
    struct vec acl = { e->acl_count, { e->acl.data, (int32_t)e->acl.len } };
    create_request_encode(out, &(struct create_request){ slice_of_str(e->path), e->data, acl, 0 });
}

static void print_edit(const struct znode_edit *e, struct buf *out)
{
    struct slice path = slice_of_str(e->path);
    size_t frame = client_frame_begin(out, EDIT_XID, e->type);
    if (e->type == OP_CREATE) {
        print_create(e, out);
    } else if (e->type == OP_SET_DATA) {
        set_data_request_encode(out, &(struct set_data_request){ path, e->data, e->version });
    } else {
        delete_request_encode(out, &(struct delete_request){ path, e->version });
    }
    client_frame_end(out, frame);
}

void znode_edit_print(const struct znode_edit *e, struct buf *out)
{
    client_frame_put_connect(out, SESSION_TIMEOUT_MS, false);
    print_auth(e, out);
    print_edit(e, out);
    client_frame_put_request(out, CLOSE_XID, OP_CLOSE_SESSION, NULL);
}

/* ---- what is answered ------------------------------------------------------------------------ */

void znode_edit_take_answer(struct znode_edit *e, const struct buf *in)
{
    struct wire frames;
    wire_init(&frames, buf_head(in), buf_readable(in));
    while (!e->is_answered && wire_left(&frames) > 0) {
        struct slice frame = wire_slice(&frames);
        struct reply_header h;
        struct wire w;
        wire_init(&w, frame.data, slice_size(frame));
        if (reply_header_decode(&w, &h) && h.xid == EDIT_XID) {
            e->is_answered = true;
            e->err = h.err;
        }
    }
}
