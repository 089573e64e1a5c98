/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/tree/misses.h"

#include <string.h>

#include "common/htable.h"

struct slot {
    unsigned set;
    uint32_t tag;
    int way; /* -1 if the name is not in the table */
};

static struct slot find(const struct misses *m, uint64_t dir, const char *name)
{
    uint64_t hash = hash_bytes(name, strlen(name), hash_bytes(&dir, sizeof(dir), 0));
    struct slot s = { (unsigned)(hash % MISSES_SETS), (uint32_t)(hash >> 32) | 1, -1 };
    for (int i = 0; i < MISSES_WAYS; i++) {
        s.way = m->tags[s.set][i] == s.tag ? i : s.way;
    }
    return s;
}

bool misses_has(const struct misses *m, uint64_t dir, const char *name)
{
    return find(m, dir, name).way >= 0;
}

void misses_add(struct misses *m, uint64_t dir, const char *name)
{
    const struct slot s = find(m, dir, name);
    if (s.way < 0) {
        uint32_t *tags = m->tags[s.set];
        memmove(tags + 1, tags, (MISSES_WAYS - 1) * sizeof(*tags));
        tags[0] = s.tag;
    }
}

void misses_remove(struct misses *m, uint64_t dir, const char *name)
{
    const struct slot s = find(m, dir, name);
    if (s.way >= 0) {
        uint32_t *tags = m->tags[s.set];
        memmove(tags + s.way, tags + s.way + 1, (size_t)(MISSES_WAYS - 1 - s.way) * sizeof(*tags));
        tags[MISSES_WAYS - 1] = 0;
    }
}
