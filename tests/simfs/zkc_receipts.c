/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/zkc_receipts.h"

#include <stdio.h>
#include <string.h>

#include "common/proto/pin_path.h"
#include "common/xalloc.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/zkc_parts.h"

enum { RECEIPTS_MAX = 200 };

static struct receipt {
    const struct zkc *owner; /* NULL if the entry is unused */
    int64_t session_id;
    char path[ENSEMBLE_PATH_BYTES];
    char text[ENSEMBLE_PATH_BYTES];
} receipts[RECEIPTS_MAX];
static bool are_refused;
static bool has_root;

void receipts_begin(void)
{
    are_refused = chance_one_in(3);
}

bool receipts_are_refused(void)
{
    return are_refused;
}

/* Returns the receipt at this path, or an unused entry for NULL. */
static struct receipt *find(const char *path)
{
    for (struct receipt *r = receipts; r < receipts + RECEIPTS_MAX; r++) {
        bool exists = r->owner && r->session_id > r->owner->ended_id;
        if (path ? exists && strcmp(r->path, path) == 0 : !exists) {
            return r;
        }
    }
    if (!path) {
        timeline_fail("the mounts leak receipts");
    }
    return NULL;
}

int receipts_carry_out(const struct zkc *z, const struct step *s, bool is_trial)
{
    struct receipt *r = find(s->path);
    if (strcmp(s->path, PIN_ROOT) == 0) {
        int rc = are_refused ? ZNOAUTH : has_root ? ZNODEEXISTS : ZOK;
        has_root = has_root || (rc == ZOK && !is_trial);
        return rc;
    }
    if (s->type == ZKC_STEP_SET ? !r : !has_root) {
        return ZNONODE;
    }
    if (s->type == ZKC_STEP_CREATE && r) {
        return ZNODEEXISTS;
    }
    if (!is_trial && !r) {
        r = find(NULL);
        *r = (struct receipt){ .owner = z, .session_id = z->session_id };
        snprintf(r->path, sizeof(r->path), "%s", s->path);
    } else if (!is_trial) {
        snprintf(r->text, sizeof(r->text), "%s", s->data);
    }
    return ZOK;
}

int receipts_read(struct call *c)
{
    const struct receipt *r = find(c->steps[0].path);
    call_forget_answer(c);
    if (!r) {
        return ZNONODE;
    }
    c->value = xstrdup(r->text);
    c->value_len = (int)strlen(r->text);
    return ZOK;
}
