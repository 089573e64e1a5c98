/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/listing_delta.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "fusefs/core/base/lock_name.h"

bool listing_delta_add(struct listing_delta **n, const char *name, bool has_come)
{
    if (!*n) {
        *n = xcalloc(1, sizeof(**n));
    }
    struct listing_delta *delta = *n;
    delta->changes++;
    if (lock_name_is_hidden(name)) {
        return false;
    }
    delta->is_cut = delta->is_cut || delta->count == LISTING_DELTA_KEPT_MAX;
    if (!delta->is_cut) {
        delta->kept[delta->count++] = (struct listing_delta_item){ xstrdup(name), has_come };
    }
    return true;
}

void listing_delta_clear(struct listing_delta **n)
{
    for (size_t i = 0; *n && i < (*n)->count; i++) {
        free((*n)->kept[i].name);
    }
    free(*n);
    *n = NULL;
}

bool listing_delta_is_complete(const struct listing_delta *n)
{
    return n && !n->is_cut;
}

bool listing_delta_is_outdated(const struct listing_delta *n, size_t index)
{
    for (size_t i = index + 1; i < n->count; i++) {
        if (strcmp(n->kept[i].name, n->kept[index].name) == 0) {
            return true;
        }
    }
    return false;
}
