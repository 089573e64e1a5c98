/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_EXPORT_H
#define COMMON_PROTO_EXPORT_H

/*
 * Writes a subtree as JSON Lines, in the format of docs/dev/export.md. Equal subtrees give equal bytes, whether they are
 * read from a session or from a server's tree. Pure.
 *
 * An export is export_put_header, a record for each znode in the order of export_compare_paths, and export_put_end. That order
 * is depth-first, a parent before its children, siblings sorted by their bytes. Paths are relative to the exported znode,
 * which is "/" (export_relative_path).
 *
 * The caller leaves out ephemerals (ephemeral_owner != 0 in the Stat that a client is shown) and, unless the export starts
 * there, the subtrees EXPORT_SYSTEM_PATH and PIN_ROOT.
 */
#include "common/proto/pin_path.h"
#include "common/proto/records.h"

#define EXPORT_FORMAT      "zkfs-export"
#define EXPORT_VERSION     1
#define EXPORT_SYSTEM_PATH "/zookeeper"

struct export_znode {
    struct slice path; /* relative */
    struct slice data;
    struct vec acl;   /* of struct acl, as getACL returns it */
    int32_t sequence; /* export_sequence */
};

void export_put_header(struct buf *out);
/* Returns false if the record's ACL is not the znode's: an id is masked (digest:user:x), or is not UTF-8. */
bool export_put_znode(struct buf *out, const struct export_znode *znode);
/* The record of a znode that may not be read. It has no records below it. */
void export_put_unreadable(struct buf *out, struct slice path);
void export_put_end(struct buf *out);

/* Returns the number that the next sequential child gets, from the Stat that a client is shown. */
int32_t export_sequence(int32_t cversion, int32_t num_children);
/* Returns the part of path below root, or "/". The root of the tree may be "" or "/" in both. */
struct slice export_relative_path(struct slice root, struct slice path);
/* Compares as memcmp does. It also sorts the names of siblings. */
int export_compare_paths(struct slice a, struct slice b);

/* Returns the entry without what depends on the reader: the masking of a metadata entry. The id may then point into scratch. */
struct acl export_normalize_entry(struct acl entry, struct buf *scratch);
/* Whether no id of the ACL is masked or has bytes that an export cannot hold. */
bool export_acl_is_exact(struct vec acl);
/* Whether s, which is not empty, is UTF-8 without control characters other than tab and line ends. */
bool export_is_text(struct slice s);
/* Append JSON values as records have them. export_put_data appends a member, `"data":...` or `"base64":...`. */
void export_put_string(struct buf *out, struct slice s);
void export_put_acl(struct buf *out, struct vec acl);
void export_put_data(struct buf *out, struct slice data);

#endif
