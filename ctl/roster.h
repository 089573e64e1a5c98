/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_ROSTER_H
#define CTL_ROSTER_H

/*
 * Keeps a group's roster. GROUP/members/NAME is a lasting report with the content that the host
 * last applied, and since when it has had it. Only that host's follower writes the file. A member
 * without a file in GROUP/hosts is absent, and removing its file retires it.
 */
#include <dirent.h>

#include "ctl/core/census.h"
#include "ctl/group.h"

/* ---- for a follower -------------------------------------------------------------------------- */

enum roster_role {
    ROSTER_LASTING,
    ROSTER_ONCE,      /* keeps an existing record true, but creates none */
    ROSTER_EPHEMERAL, /* removes a record that an earlier follower of this name has left */
};

enum roster_state {
    ROSTER_UNREAD, /* the record of an earlier follower of this name has yet to be read */
    ROSTER_UNSTORED,
    ROSTER_STORED,
    /* The record was refused. It is tried again with the next version, or when GROUP/members
     * appears or disappears. */
    ROSTER_REFUSED,
    ROSTER_NO_RECORD, /* this follower keeps none */
};

/* One host's record. To initialize it, set `role` and zero the other fields. */
struct roster_member {
    enum roster_role role;
    enum roster_state state;
    struct report record;
    bool had_directory; /* in ROSTER_REFUSED: whether GROUP/members existed */
    int error;          /* the last error that was printed */
};

/* Brings the record up to date with the host's `status`, and recreates it if it has been removed.
 * Call this only once the host has joined, since the name may otherwise be another host's. A
 * failure is printed, and stops nothing. */
void roster_keep(struct roster_member *own, const struct group *g, const struct report *status,
                 struct monitor *m);
/* Watches for the removal of this host's record. */
void roster_watch(const struct group *g, struct monitor *m);

/* ---- for `wait` and `publish` ---------------------------------------------------------------- */

struct roster_list {
    struct dirent **names;
    int count;
    int denial; /* the permanent error that has prevented the listing, or 0 */
};

/* Lists the members. Call this before reading GROUP/hosts, so that a host that joins in between
 * does not seem absent. Returns only errors that may pass. */
int roster_list(struct roster_list *list, const struct group *g);
/* Adds the members that `c` lacks as absent hosts. Returns only errors that may pass. */
int roster_add_absent(const struct roster_list *list, const struct group *g, struct census *c);
void roster_list_fini(struct roster_list *list);

#endif
