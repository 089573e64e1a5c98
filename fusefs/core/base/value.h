/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_VALUE_H
#define FUSEFS_CORE_BASE_VALUE_H

/*
 * The bytes of one version of a znode, counted and never changed: a reader that holds one goes on in it,
 * whatever happens to the znode.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct value {
    int refs;
    int64_t mzxid;   /* zxid of the change that wrote these bytes */
    int32_t version; /* data version, for the conditional write */
    uint64_t saved_id; /* its number in the takeover state; 0: none */
    size_t len;
    char bytes[]; /* len of them */
};

/* Returns a copy of the bytes with one reference, or NULL without memory. data may be NULL if len is 0. */
struct value *value_new(const void *data, size_t len, int64_t mzxid, int32_t version);
/* Returns a value of no version yet, whose bytes the caller fills in before anybody else has it; NULL without memory. */
struct value *value_alloc(size_t len);
struct value *value_ref(struct value *v);
/* Gives a reference back. NULL is fine. */
void value_unref(struct value *v);
/* Whether longer starts with all of v: who has read v to its end may go on in longer. */
bool value_is_prefix(const struct value *v, const struct value *longer);

#endif
