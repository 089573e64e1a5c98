/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_UPDATE_LIST_H
#define FUSEFS_CORE_BASE_UPDATE_LIST_H

/*
 * Parses the list of checks and changes that a program writes to the control file .zk/update of a
 * directory. docs/mount/control-files.md defines the format, which is a released interface. The
 * parser checks only the syntax, and knows nothing about the znodes. This module does no I/O.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <zookeeper/zookeeper.h>

/* The first line of the text that a program writes to .zk/update. Reading .zk/update returns this
 * line too. */
#define UPDATE_LIST_HEADER "zkfs-update 1\n"

enum update_verb { UPDATE_CHECK, UPDATE_SET, UPDATE_CREATE, UPDATE_MKDIR, UPDATE_DELETE };

enum { UPDATE_ANY_MZXID = -1 };

/* One check or change that was written to .zk/update, together with the `acl` and `owner` lines
 * that precede it. */
struct update_item {
    enum update_verb verb;
    int line;          /* the item's line number in the parsed text, counted from 1 */
    char *path;        /* owned; relative to the updated directory, and empty for that directory */
    int64_t mzxid;     /* the version that the entry must have, or UPDATE_ANY_MZXID */
    const char *bytes; /* a file's new contents, within the parsed text; otherwise NULL */
    size_t len;
    unsigned mode;
    bool has_owner;
    uint32_t uid;
    uint32_t gid;
    struct ACL_vector acl; /* owned; empty if the item has no `acl` lines */
};

struct update_list {
    struct update_item *items; /* owned */
    size_t count;
};

/* Describes why the text that was written to .zk/update is refused. */
struct update_fault {
    int err;  /* a positive errno, or 0 if there is no error */
    int line; /* the number of the line with the error, or 0 if no single line caused it */
    const char *reason; /* a constant string for the log */
};

/* Parses the text that a program has written to .zk/update into *out. The text must outlive *out.
 * On failure, the result's errno is EINVAL for malformed text, EPROTONOSUPPORT for another version
 * of the format, or ENOMEM. The caller must call update_list_fini even after a failure. */
struct update_fault update_list_parse(const char *text, size_t len, struct update_list *out);

void update_list_fini(struct update_list *list);

#endif
