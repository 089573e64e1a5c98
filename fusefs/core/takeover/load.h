/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_TAKEOVER_LOAD_H
#define FUSEFS_CORE_TAKEOVER_LOAD_H

/* Reduces a log to the objects that exist at its end. */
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
    struct record record;  /* its last one; at is NULL while there is none */
    struct buf bytes;      /* of a node or a file, with all changes applied */
    struct listing *names; /* counted; of a node or a listing; may be NULL */
    /* For restore.c. */
    struct value *value; /* counted; may be NULL */
    void *restored;
    int64_t poll_state; /* of a node, until its open files are restored */
    bool is_visited;
};

struct saved_state {
    struct htable by_id;
    struct saved_object **objects; /* owned; ascending by type, then by id */
    size_t count;
};

/* False if the log is damaged. The state borrows the log, and has to be finished in either case. */
bool saved_state_load(struct saved_state *s, const uint8_t *log, size_t len);
void saved_state_fini(struct saved_state *s);

/* Returns the object, or NULL. */
struct saved_object *saved_state_find(const struct saved_state *s, enum record_type type,
                                      uint64_t id);

/* Returns the names in a RECORD_LISTING or RECORD_NAMES. */
struct listing *saved_state_read_names(struct record *r);

#endif
