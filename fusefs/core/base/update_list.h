/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_UPDATE_LIST_H
#define FUSEFS_CORE_BASE_UPDATE_LIST_H

/*
 * Parses the list of checks and changes that a program writes to the control file D/.zk/update.
 * docs/reference/update.md defines the format, which is a released interface. The parser checks
 * only the syntax, and knows nothing about the tree. Pure.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <zookeeper/zookeeper.h>

/* The first line of a list. Reading the control file returns this line too. */
#define UPDATE_LIST_HEADER "zkfs-update 1\n"

enum update_verb { UPDATE_CHECK, UPDATE_SET, UPDATE_CREATE, UPDATE_MKDIR, UPDATE_DELETE };

enum { UPDATE_ANY_MZXID = -1 };

/* One check or change, together with the `acl` and `owner` lines before it. */
struct update_item {
    enum update_verb verb;
    int line;          /* its line number, counted from 1 */
    char *path;        /* owned; relative to D, and empty for D itself */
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

/* Why a list is refused. */
struct update_fault {
    int err;            /* a positive errno, or 0 if there is no fault */
    int line;           /* the line at fault, or 0 if no single line is */
    const char *reason; /* a constant string for the log */
};

/* Parses the text, which must outlive the list. The fault's errno is EINVAL for a malformed list,
 * EPROTONOSUPPORT for another version of the format, or ENOMEM. The caller calls update_list_fini
 * in any case. */
struct update_fault update_list_parse(const char *text, size_t len, struct update_list *out);

void update_list_fini(struct update_list *list);

#endif
