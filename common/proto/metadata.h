/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_PROTO_METADATA_H
#define COMMON_PROTO_METADATA_H

/*
 * A znode's POSIX metadata: mode, owner and type. It is stored as one ACL entry that grants nothing:
 *
 *      digest:zkfs1;mode=0640;uid=0;gid=33:-
 *
 * docs/dev/metadata.md defines the format. Pure.
 */
#include <stdbool.h>
#include <stdint.h>

#define METADATA_SCHEME "digest"

enum {
    METADATA_TEXT_SIZE = 96,   /* holds any id or description, and a NUL */
    METADATA_ENTRY_BYTES = 84, /* the size of a file's entry on the wire, at most */
    METADATA_MINOR_BITS = 20,
};

/* The takeover state has these numbers. */
enum metadata_state {
    METADATA_UNKNOWN, /* the ACL has not been read, or may not be */
    METADATA_NONE,
    METADATA_VALID,
    METADATA_INVALID, /* malformed, or of a later version */
};

/* The takeover state has these numbers too. */
enum metadata_type {
    METADATA_PLAIN, /* a regular file or a directory, as the znode's data and children decide */
    METADATA_LINK,
    METADATA_FIFO,
    METADATA_SOCKET,
    METADATA_CHAR,
    METADATA_BLOCK,
    METADATA_TYPE_COUNT,
};

struct metadata {
    uint8_t state; /* enum metadata_state; the rest is zero unless METADATA_VALID */
    uint8_t type;  /* enum metadata_type */
    uint16_t mode; /* at most 07777 */
    uint32_t uid;
    uint32_t gid;
    uint32_t device; /* major << METADATA_MINOR_BITS | minor; 0 for other types */
    /* The mode is a file's. If the znode becomes a directory, it has an x bit for each r bit. */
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

/* Whether both have the same type and device number. */
static inline bool metadata_has_same_type(const struct metadata *a, const struct metadata *b)
{
    return a->type == b->type && a->device == b->device;
}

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
