/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TAKEOVER_LOAD_H
#define FUSEFS_CORE_TAKEOVER_LOAD_H

/* This module reads the log in which a previous daemon saved the mount's state, and reduces it to
 * the objects that still exist at the end of the log. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/buf.h"
#include "common/htable.h"
#include "fusefs/core/base/record.h"

struct listing;
struct value;

struct saved_object {
    struct hlink link;
    struct record record; /* the object's last record; record.at is NULL until one is read */
    /* The buffered bytes of an inode or an open file, with all changes from the log applied. */
    struct buf bytes;
    /* Reference-counted; the names of a directory inode or of a saved listing, or NULL. */
    struct listing *names;
    /* The remaining fields are for the use of restore.c. */
    struct value *value; /* reference-counted; may be NULL */
    void *restored;
    /* Keeps an inode's poll state until the inode's open files have been restored. */
    int64_t poll_state;
    bool is_visited;
};

struct saved_state {
    struct htable by_id;
    struct saved_object **objects; /* owned array, sorted by type and then by id */
    size_t count;
};

/* Reads the log into *s. Returns false if the log is damaged. *s points into the log, and the
 * caller must call saved_state_fini even after a failure. */
bool saved_state_load(struct saved_state *s, const uint8_t *log, size_t len);
void saved_state_fini(struct saved_state *s);

/* Returns the saved object with this type and id, or NULL. */
struct saved_object *saved_state_find(const struct saved_state *s, enum record_type type,
                                      uint64_t id);

/* Reads the names in a RECORD_LISTING or RECORD_NAMES, and returns them as a new listing. */
struct listing *saved_state_read_names(struct record *r);

#endif
