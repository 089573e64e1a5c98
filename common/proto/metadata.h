/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_METADATA_H
#define COMMON_PROTO_METADATA_H

/*
 * A znode's POSIX metadata: mode, owner, and whether it is a symbolic link. It is stored as one ACL entry that grants nothing:
 *
 *      digest:zkfs1;mode=0640;uid=0;gid=33:-
 *
 * docs/dev/metadata.md defines the format. Pure.
 */
#include <stdbool.h>
#include <stdint.h>

#define METADATA_SCHEME "digest"

enum {
    METADATA_TEXT_SIZE = 64,   /* holds any id or description, and a NUL */
    METADATA_ENTRY_BYTES = 84, /* the entry's size on the wire, at most */
};

/* The takeover state has these numbers. */
enum metadata_state {
    METADATA_UNKNOWN, /* the ACL has not been read, or may not be */
    METADATA_NONE,
    METADATA_VALID,
    METADATA_INVALID, /* malformed, or of a later version */
};

struct metadata {
    uint8_t state; /* enum metadata_state; the rest is zero unless METADATA_VALID */
    bool is_link;
    uint16_t mode; /* at most 07777 */
    uint32_t uid;
    uint32_t gid;
};

/* Whether the ACL entry is metadata of any version, valid or not. */
bool metadata_is_entry(const char *scheme, const char *id);

/* Parses such an entry. The result is METADATA_VALID or METADATA_INVALID. */
struct metadata metadata_parse(const char *id, int32_t perms);

/* Formats the entry's id for valid metadata. */
void metadata_format(const struct metadata *m, char out[METADATA_TEXT_SIZE]);

/* Formats a parsed entry for people, such as "rw-r----- (0640), uid 0, gid 33". */
void metadata_describe(const struct metadata *m, char out[METADATA_TEXT_SIZE]);

bool metadata_is_equal(const struct metadata *a, const struct metadata *b);

#endif
