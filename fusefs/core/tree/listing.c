/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/listing.h"

#include <stdlib.h>
#include <string.h>

#include "common/try_alloc.h"
#include "fusefs/core/base/lock_name.h"

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Puts a copy of the name behind the others; false without memory. */
static bool append(struct listing *l, const char *name)
{
    char *copy = try_strndup(name, strlen(name));
    if (copy) {
        l->names[l->count++] = copy;
    }
    return copy != NULL;
}

struct listing *listing_new(const char *const *names, size_t count)
{
    struct listing *l = try_calloc(1, sizeof(*l));
    if (!l) {
        return NULL;
    }
    l->refs = 1;
    l->cap = count;
    l->names = try_calloc(count, sizeof(char *));
    bool is_copied = l->names != NULL;
    /* Sorted first, so that the copies lie in memory in the order in which they are used. */
    if (is_copied && count > 0) {
        memcpy(l->names, names, count * sizeof(char *));
        qsort(l->names, count, sizeof(char *), compare_names);
    }
    for (size_t i = 0; is_copied && i < count; i++) {
        const char *name = l->names[i];
        if (!lock_name_is_hidden(name)) {
            is_copied = append(l, name);
        } else if (!lock_name_is_queue(name)) {
            l->lock_entries++;
        }
    }
    if (!is_copied) {
        listing_unref(l);
        return NULL;
    }
    return l;
}

struct listing *listing_ref(struct listing *l)
{
    l->refs++;
    return l;
}

void listing_unref(struct listing *l)
{
    if (!l || --l->refs > 0) {
        return;
    }
    for (size_t i = 0; l->names && i < l->count; i++) {
        free(l->names[i]);
    }
    free(l->node_ids);
    free(l->names);
    free(l);
}

/* Sets *index as listing_index returns it, and returns whether the name is there. It tries the last result and its successor
 * first, and bisects after that. */
static bool search(const struct listing *l, const char *name, size_t *index)
{
    enum { GUESSES = 2 };
    size_t low = 0;
    size_t high = l->count;
    bool is_found = false;
    for (size_t turn = 0; low < high; turn++) {
        size_t at = l->last_index + turn;
        if (turn >= GUESSES || at < low || at >= high) {
            at = low + (high - low) / 2;
        }
        int order = strcmp(l->names[at], name);
        is_found = order == 0;
        if (is_found) {
            low = high = at;
        } else if (order < 0) {
            low = at + 1;
        } else {
            high = at;
        }
    }
    *index = ((struct listing *)l)->last_index = low;
    return is_found;
}

size_t listing_index(const struct listing *l, const char *name)
{
    size_t index;
    search(l, name, &index);
    return index;
}

bool listing_has(const struct listing *l, const char *name)
{
    size_t index;
    return search(l, name, &index);
}

bool listing_is_equal(const struct listing *a, const struct listing *b)
{
    bool is_equal = a->count == b->count;
    for (size_t i = 0; is_equal && i < a->count; i++) {
        is_equal = strcmp(a->names[i], b->names[i]) == 0;
    }
    return is_equal;
}

/* False without memory. */
static bool make_private(struct listing **l)
{
    if ((*l)->refs == 1) {
        return true;
    }
    struct listing *copy = listing_new((const char *const *)(*l)->names, (*l)->count);
    if (copy) {
        listing_unref(*l);
        *l = copy;
    }
    return copy != NULL;
}

/* Room for one more; false without memory. */
static bool grow(struct listing *l)
{
    if (l->count < l->cap) {
        return true;
    }
    size_t cap = l->cap * 2 + 8;
    char **names = try_realloc(l->names, cap * sizeof(char *));
    if (names) {
        l->names = names;
        l->cap = cap;
        free(l->node_ids);
        l->node_ids = NULL;
    }
    return names != NULL;
}

bool listing_add(struct listing **l, const char *name)
{
    if (listing_has(*l, name) || lock_name_is_hidden(name)) {
        return true;
    }
    char *copy = try_strndup(name, strlen(name));
    if (!copy || !make_private(l) || !grow(*l)) {
        free(copy);
        return false;
    }
    struct listing *own = *l;
    size_t i = listing_index(own, name);
    memmove(own->names + i + 1, own->names + i, (own->count - i) * sizeof(char *));
    if (own->node_ids) {
        memmove(own->node_ids + i + 1, own->node_ids + i, (own->count - i) * sizeof(uint64_t));
        own->node_ids[i] = 0;
    }
    own->names[i] = copy;
    own->count++;
    own->saved_id = 0;
    return true;
}

bool listing_remove(struct listing **l, const char *name)
{
    if (!listing_has(*l, name)) {
        return true;
    }
    if (!make_private(l)) {
        return false;
    }
    struct listing *own = *l;
    size_t i = listing_index(own, name);
    free(own->names[i]);
    own->count--;
    own->saved_id = 0;
    memmove(own->names + i, own->names + i + 1, (own->count - i) * sizeof(char *));
    if (own->node_ids) {
        memmove(own->node_ids + i, own->node_ids + i + 1, (own->count - i) * sizeof(uint64_t));
    }
    return true;
}

void listing_diff(const struct listing *old, const struct listing *now,
                  void (*on_removed)(void *arg, const char *name),
                  void (*on_added)(void *arg, const char *name), void *arg)
{
    size_t i = 0;
    size_t j = 0;
    while (i < old->count || j < now->count) {
        int order = i == old->count   ? 1
                    : j == now->count ? -1
                                      : strcmp(old->names[i], now->names[j]);
        if (order < 0) {
            on_removed(arg, old->names[i++]);
        } else if (order > 0) {
            on_added(arg, now->names[j++]);
        } else {
            i++;
            j++;
        }
    }
}
