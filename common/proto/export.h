/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_EXPORT_H
#define COMMON_PROTO_EXPORT_H

/*
 * Writes a subtree as JSON Lines, in the export format of docs/dev/export.md. Equal subtrees
 * produce identical bytes, whether they are read through a client session or directly from a
 * server's tree, provided that the session may read all znodes and their unmasked ACLs. This module
 * is pure (it does no I/O).
 *
 * To write an export, call export_put_header, then append one record for each znode in the order of
 * export_compare_paths, and finally call export_put_end. That order is depth-first: a parent
 * precedes its children, and siblings are sorted bytewise by name. Paths are relative to the root
 * of the export, whose own path is "/" (see export_relative_path).
 *
 * The caller must leave out ephemeral znodes, which have a nonzero ephemeral_owner in the Stat that
 * clients see. It must also leave out the subtrees EXPORT_SYSTEM_PATH and PIN_ROOT, unless the
 * export starts there.
 */
#include "common/proto/pin_path.h"
#include "common/proto/records.h"

#define EXPORT_FORMAT      "zkfs-export"
#define EXPORT_VERSION     1
#define EXPORT_SYSTEM_PATH "/zookeeper"

struct export_znode {
    struct slice path; /* relative to the root of the export */
    struct slice data;
    struct vec acl;   /* the struct acl entries, as getACL returns them */
    int32_t sequence; /* the sequence counter; see export_sequence */
};

void export_put_header(struct buf *out);
/* Appends the record of a znode. Returns false if the record cannot reproduce the znode's ACL,
 * because the server has masked an id (digest:user:x) or an id is not UTF-8. */
bool export_put_znode(struct buf *out, const struct export_znode *znode);
/* Appends the record of a znode that the session has no permission to read. The export must not
 * contain records for the znode's descendants. */
void export_put_unreadable(struct buf *out, struct slice path);
void export_put_end(struct buf *out);

/* Returns the number that a znode's next sequential child will get. The arguments come from the
 * znode's Stat as clients see it. */
int32_t export_sequence(int32_t cversion, int32_t num_children);
/* Returns path relative to root, or "/" if path is root itself. Both arguments may spell the root
 * of the whole tree as "" or as "/". */
struct slice export_relative_path(struct slice root, struct slice path);
/* Compares two paths in the sort order of an export, and returns a negative, zero or positive
 * number as memcmp does. It can also compare the bare names of siblings. */
int export_compare_paths(struct slice a, struct slice b);

/* Returns the ACL entry in a form that does not depend on which session read it. For sessions
 * without the admin permission, a server masks the end of a digest id as ":x". If the entry stores
 * POSIX metadata, this function restores the original ending ":-". The returned id may point into
 * scratch. */
struct acl export_normalize_entry(struct acl entry, struct buf *scratch);
/* Returns true if an export can reproduce the ACL exactly. That is impossible if the server has
 * masked an id (digest:user:x), or if an id contains NUL or invalid UTF-8. */
bool export_acl_is_exact(struct vec acl);
/* Returns true if s is UTF-8 and has no control characters other than tab, CR and LF. s must not be
 * empty. */
bool export_is_text(struct slice s);
/* These three functions append JSON in the form that an export's records use. export_put_string and
 * export_put_acl append a value, and export_put_data appends a key with its value: `"data":...` or
 * `"base64":...`. */
void export_put_string(struct buf *out, struct slice s);
void export_put_acl(struct buf *out, struct vec acl);
void export_put_data(struct buf *out, struct slice data);

#endif
