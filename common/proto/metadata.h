/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_METADATA_H
#define COMMON_PROTO_METADATA_H

/*
 * Parses and formats a znode's POSIX metadata: its mode, owner and file type. The metadata is
 * stored as one ACL entry that grants no permissions:
 *
 *      digest:zkfs1;mode=0640;uid=0;gid=33:-
 *
 * docs/dev/metadata.md defines the format. This module is pure (it does no I/O).
 */
#include <stdbool.h>
#include <stdint.h>

#define METADATA_SCHEME "digest"

enum {
    METADATA_TEXT_SIZE = 96, /* enough for any id or description, including the NUL */
    /* The maximum size on the wire of the metadata entry of a regular file or a symbolic link. The
     * entry of a device can be larger. */
    METADATA_ENTRY_BYTES = 84,
    METADATA_MINOR_BITS = 20,
};

/* Do not renumber these values. They are stored in the state that a mount's daemon hands over to
 * the next daemon, which may belong to another release. */
enum metadata_state {
    /* The ACL has not been read yet, or the session may not read it. */
    METADATA_UNKNOWN,
    METADATA_NONE,
    METADATA_VALID,
    METADATA_INVALID, /* the entry is malformed, or has a later format version */
};

/* Do not renumber these file types. Their values are stored in the state that a mount's daemon
 * hands over to the next daemon, which may belong to another release. */
enum metadata_type {
    METADATA_PLAIN, /* a regular file or a directory, depending on the znode's data and children */
    METADATA_LINK,
    METADATA_FIFO,
    METADATA_SOCKET,
    METADATA_CHAR,
    METADATA_BLOCK,
    METADATA_TYPE_COUNT,
};

struct metadata {
    /* An enum metadata_state. All other fields are zero unless the state is METADATA_VALID. */
    uint8_t state;
    uint8_t type;  /* enum metadata_type */
    uint16_t mode; /* at most 07777 */
    uint32_t uid;
    uint32_t gid;
    uint32_t device; /* major << METADATA_MINOR_BITS | minor for a device, otherwise 0 */
    /* True if the mode was set for a regular file. If the znode later becomes a directory, the mode
     * gains an x (search) bit for each r bit. */
    bool implies_search;
};

static inline bool metadata_is_device(const struct metadata *m)
{
    return m->type == METADATA_CHAR || m->type == METADATA_BLOCK;
}

static inline uint32_t metadata_major(const struct metadata *m)
{
    return m->device >> METADATA_MINOR_BITS;
}

static inline uint32_t metadata_minor(const struct metadata *m)
{
    return m->device & ((1U << METADATA_MINOR_BITS) - 1);
}

/* Returns true if a and b have the same file type and device number. */
static inline bool metadata_has_same_type(const struct metadata *a, const struct metadata *b)
{
    return a->type == b->type && a->device == b->device;
}

/* Returns true if the ACL entry is a metadata entry of any format version, even a malformed one. */
bool metadata_is_entry(const char *scheme, const char *id);

/* Parses an ACL entry for which metadata_is_entry is true. The state of the result is
 * METADATA_VALID or METADATA_INVALID. */
struct metadata metadata_parse(const char *id, int32_t perms);

/* Formats the id of the ACL entry that stores m, which must be valid metadata. */
void metadata_format(const struct metadata *m, char out[METADATA_TEXT_SIZE]);

/* Formats parsed metadata as human-readable text, such as "rw-r----- (0640), uid 0, gid 33". */
void metadata_describe(const struct metadata *m, char out[METADATA_TEXT_SIZE]);

bool metadata_is_equal(const struct metadata *a, const struct metadata *b);

#endif
