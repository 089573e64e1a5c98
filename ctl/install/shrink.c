/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/install/shrink.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "common/clock.h"
#include "ctl/base/mount.h"
#include "ctl/base/program.h"
#include "ctl/base/say.h"
#include "ctl/base/signals.h"
#include "ctl/core/words.h"
#include "ctl/install/generation.h"

enum { PAUSE_MS = 2000 };

void shrink_init(struct shrink *s, const char *copy)
{
    struct stat st;
    struct content installed = { 0 };
    *s = (struct shrink){ 0 };
    if (copy && stat(copy, &st) == 0 && S_ISDIR(st.st_mode) &&
        content_read(&installed, copy) == 0) {
        s->taken.count = installed.count - 1;
    }
    content_free(&installed);
}

static size_t count_lasting(const struct content *c)
{
    size_t count = 0;
    for (size_t i = 1; i < c->count; i++) {
        int64_t owner = 0;
        int err = mount_read_number(c->entries[i].origin, "ephemeralOwner", &owner);
        count += owner == 0 && err != -ENOENT && err != -ESTALE;
    }
    return count;
}

static struct shrink_version describe(const struct shrink *s, const struct content *c)
{
    const struct content_entry *top = &c->entries[0];
    struct shrink_version v = { .names = WORDS_HASH_START, .mzxid = top->generation.mzxid };
    v.origin = words_hash(WORDS_HASH_START, top->origin, strlen(top->origin));
    for (size_t i = 0; i < c->count; i++) {
        v.names = words_hash(v.names, c->entries[i].path, strlen(c->entries[i].path) + 1);
    }
    v.count = v.names == s->taken.names ? s->taken.count : count_lasting(c);
    return v;
}

static bool is_atomic(const struct shrink *s, const struct shrink_version *v,
                      const struct content *c)
{
    bool is_switched = s->taken.names && v->origin != s->taken.origin;
    return is_switched || (v->mzxid != s->taken.mzxid && generation_has_whole_listing(c));
}

static void begin_pause(struct shrink *s)
{
    s->state = SHRINK_PAUSING;
    s->until_ms = signals_after(PAUSE_MS);
}

static bool must_wait(struct shrink *s, const struct content *c, const char *path)
{
    struct shrink_version v = describe(s, c);
    /* The installed copy does not show which of its entries were ephemeral. */
    size_t count = s->taken.names ? v.count : c->count - 1;
    bool has_shrunk = count < (s->state == SHRINK_STEADY ? s->taken.count : s->lowest);
    if (count >= s->taken.count || (s->state == SHRINK_RESTED && !has_shrunk) ||
        is_atomic(s, &v, c)) {
        *s = (struct shrink){ .taken = v };
        return false;
    }
    if (s->state == SHRINK_STEADY) {
        say("%s has become smaller; waiting until it stops shrinking", path);
    }
    if (has_shrunk) {
        s->lowest = count;
        begin_pause(s);
    }
    return true;
}

int shrink_read(struct shrink *s, struct content *out, const char *path, struct monitor *m)
{
    if (s->state == SHRINK_PAUSING && clock_boot_ms() >= s->until_ms) {
        s->state = SHRINK_RESTED;
        /* A directory also seems to rest while the mount is cut off, or its server lags. */
        if (mount_is_outage(mount_reach_leader(path))) {
            begin_pause(s);
        }
    }
    int err = content_read_watched(out, path, m);
    if (err) {
        s->state = SHRINK_STEADY; /* what returns after a removal gets a pause of its own */
        return err;
    }
    return must_wait(s, out, path) ? -CTL_ESHRINKING : 0;
}
