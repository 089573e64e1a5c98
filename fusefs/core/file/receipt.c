/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/receipt.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "common/proto/pin_path.h"
#include "common/xalloc.h"
#include "fusefs/core/base/mutant.h"
#include "fusefs/core/core.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/denial_log.h"
#include "fusefs/core/step/zk_request.h"

enum {
    NUMBER_MAX = 1 << 20,
    REFUSALS_MAX = 3,
    REFUSED_MS = 60000,
    TOKENS_PER_MS = 1000,
    /* No less than a receipt adds to a request, including the headers of the multi. */
    STEP_BYTES = MULTI_OVERHEAD_BYTES + RECEIPT_PATH_SIZE + RECEIPT_TEXT_SIZE,
};

void receipts_fini(struct receipts *all)
{
    free(all->slots);
}

/* Mounts hide the names that begin with ".zklock.". */
static void print_path(const struct draft_receipt *r, char out[RECEIPT_PATH_SIZE])
{
    snprintf(out, RECEIPT_PATH_SIZE, PIN_ROOT "/.zklock.receipt-%" PRIx64 "-%" PRIu32,
             (uint64_t)r->session_id, r->number);
}

/* ---- holding a receipt ----------------------------------------------------------------------- */

static void hold(struct receipts *all, size_t number)
{
    if (number > all->count) {
        all->slots = xrealloc(all->slots, 2 * number * sizeof(*all->slots));
        memset(all->slots + all->count, 0, (2 * number - all->count) * sizeof(*all->slots));
        all->count = 2 * number;
    }
    all->slots[number - 1].is_held = true;
}

static void take(struct core *core, struct draft_receipt *out)
{
    struct receipts *all = core->receipts;
    while (all->first_free < all->count && all->slots[all->first_free].is_held) {
        all->first_free++;
    }
    hold(all, all->first_free + 1);
    if (all->last_token == 0) {
        /* The session may have receipts of a daemon whose counter was not handed over. */
        all->last_token = core->now.wall_ms * TOKENS_PER_MS;
    }
    *out = (struct draft_receipt){ .number = (uint32_t)all->first_free + 1,
                                   .session_id = core->session.id,
                                   .token = ++all->last_token };
}

void receipt_release(struct core *core, struct draft *draft)
{
    struct receipts *all = core->receipts;
    if (draft->receipt.number > 0 && draft->doubt.len == 0) {
        size_t index = draft->receipt.number - 1;
        all->slots[index].is_held = all->slots[index].is_denied;
        all->first_free = index < all->first_free ? index : all->first_free;
        draft->receipt.number = 0;
    }
}

bool receipt_restore(struct core *core, const struct draft *draft)
{
    bool is_plausible = draft->receipt.number <= NUMBER_MAX;
    if (draft->receipt.number > 0 && is_plausible) {
        hold(core->receipts, draft->receipt.number);
    }
    return is_plausible;
}

/* ---- creating it ----------------------------------------------------------------------------- */

static void note_refused(struct core *core, int rc)
{
    struct receipts *all = core->receipts;
    all->refused_until_ms = core->now.ms + REFUSED_MS;
    if (!all->has_logged) {
        all->has_logged = true;
        action_log(core, LOG_INFO, "commit",
                   "cannot keep receipts below " PIN_ROOT ": %s; if a reply is lost, identical "
                   "lines from several hosts can count as one. %s, which takes effect within "
                   "a minute",
                   zerror(rc),
                   rc == ZEPHEMERALONLOCALSESSION ? "Set localSessionsUpgradingEnabled=true"
                                                  : "Let this login create znodes there");
    }
}

static void on_created(void *arg, const struct zkc_result *result)
{
    struct core *core = arg;
    int rc = result->rc;
    if (rc == ZNOAUTH || rc == ZNONODE || rc == ZEPHEMERALONLOCALSESSION) {
        note_refused(core, rc);
    }
    core->receipts->is_anonymous = core->receipts->is_anonymous || rc == ZINVALIDACL;
}

/* A receipt is readable, so that other clients can walk the whole tree. Any client can forge the
 * receipts of a mount that has no identity. */
static const struct ACL_vector *choose_acl(const struct core *core)
{
    enum { ALL_PERMS = 31, READ_PERM = 1 }; /* libzookeeper's are no constants */
    static const struct ACL entries[] = { { ALL_PERMS, { (char *)"auth", (char *)"" } },
                                          { READ_PERM, { (char *)"world", (char *)"anyone" } } };
    static const struct ACL_vector own = { 2, (struct ACL *)entries };
    bool has_identity = core->options->security.auths.count > 0 || core->identity.has_login ||
                        core->identity.subject[0];
    return has_identity && !core->receipts->is_anonymous ? &own : &ZOO_OPEN_ACL_UNSAFE;
}

/* The create of PIN_ROOT usually fails, so it is a request of its own. */
static void create(struct core *core, const char *path)
{
    struct zkc_step step = { .type = ZKC_STEP_CREATE,
                             .path = PIN_ROOT,
                             .len = -1,
                             .acl = &ZOO_OPEN_ACL_UNSAFE,
                             .ignores_chroot = true };
    zk_request_multi(core, &step, 1, NULL, NULL, NULL);
    step.path = path;
    step.mode = ZOO_EPHEMERAL;
    step.acl = choose_acl(core);
    zk_request_multi(core, &step, 1, NULL, on_created, core);
}

/* ---- writing it ------------------------------------------------------------------------------ */

int receipt_add(struct core *core, struct draft *draft, struct receipt_append append,
                struct receipt_use *use, struct zkc_step *steps, int count)
{
    struct draft_receipt *r = &draft->receipt;
    bool is_possible = append.room >= STEP_BYTES && use->refusals < REFUSALS_MAX &&
                       core->now.ms >= core->receipts->refused_until_ms;
    if (!append.was_in_doubt && draft->doubt.len == 0) {
        receipt_release(core, draft);
        if (is_possible) {
            take(core, r);
        }
    } else if (!is_possible || r->session_id != core->session.id) {
        r->number = 0; /* a receipt proves something only if every attempt has carried it */
    }
    use->index = r->number > 0 ? count : 0;
    if (r->number == 0) {
        return count;
    }
    print_path(r, use->path);
    struct receipt_slot *slot = &core->receipts->slots[r->number - 1];
    /* A create that waited for a connection could not be withdrawn, and would delay a takeover. */
    if (slot->made_in != r->session_id && core->session.is_connected) {
        slot->made_in = r->session_id;
        create(core, use->path);
    }
    use->held = *r;
    int len = snprintf(use->text, sizeof(use->text), "%" PRId64 " %zu", r->token, append.len);
    steps[count] = (struct zkc_step){ .type = ZKC_STEP_SET,
                                      .path = use->path,
                                      .data = use->text,
                                      .len = len,
                                      .version = -1,
                                      .ignores_chroot = true };
    return count + 1;
}

bool receipt_has_failed(struct core *core, struct receipt_use *use, const struct zkc_result *result)
{
    int rc = result->rc;
    bool is_refusal = rc == ZNONODE || rc == ZNOAUTH;
    if (use->index == 0 || !is_refusal || !result->results ||
        result->results[use->index].err != rc) {
        return false;
    }
    use->refusals++;
    struct receipt_slot *slot = &core->receipts->slots[use->held.number - 1];
    slot->made_in = 0;
    slot->is_denied = rc == ZNOAUTH;
    if (slot->is_denied && use->refusals == REFUSALS_MAX) {
        note_refused(core, rc);
    }
    return true;
}

/* ---- reading it ------------------------------------------------------------------------------ */

static enum receipt_verdict judge(struct receipt_use *use, const struct zkc_result *result)
{
    const struct draft_receipt *r = &use->held;
    /* A multi fails without its receipt. If an operator has deleted that only since the multi, the
     * line is repeated, which is better than losing it. */
    if (result->rc == ZNONODE && r->session_id == use->core->session.id) {
        return RECEIPT_NOT_APPLIED;
    }
    if (result->rc != ZOK) {
        return result->rc == ZNONODE || result->rc == ZNOAUTH ? RECEIPT_LACKING : RECEIPT_UNREAD;
    }
    char text[RECEIPT_TEXT_SIZE] = "";
    if (result->value_len > 0 && result->value_len < RECEIPT_TEXT_SIZE) {
        memcpy(text, result->value, (size_t)result->value_len);
    }
    char *rest;
    bool is_ours = strtoll(text, &rest, 10) == r->token;
    use->applied_len = strtoul(rest, NULL, 10);
    return is_ours ? RECEIPT_APPLIED : RECEIPT_NOT_APPLIED;
}

static void on_read(void *arg, const struct zkc_result *result)
{
    struct receipt_use *use = arg;
    use->verdict = judge(use, result);
    if (use->done) {
        use->done(use->arg, use->verdict == RECEIPT_UNREAD ? result->rc : ZOK);
    }
}

void receipt_read(struct core *core, const struct draft *draft, struct receipt_use *use,
                  done_fn done, void *arg)
{
    use->core = core;
    use->held = draft->receipt;
    use->done = done;
    use->arg = arg;
    if (use->held.number == 0 || MUTANT(RECEIPT)) {
        on_read(use, &(struct zkc_result){ .rc = ZNOAUTH });
        return;
    }
    use->verdict = RECEIPT_UNREAD;
    print_path(&use->held, use->path);
    zk_request_get(core, use->path, ZKC_NO_CHROOT | DENIAL_UNLOGGED, on_read, use);
}

void receipt_resolve(struct draft *draft, const struct receipt_use *use, const struct value *stored)
{
    if (draft->base != DRAFT_APPENDS || draft->doubt.len == 0) {
        return;
    }
    if (use->verdict == RECEIPT_APPLIED) {
        draft_on_applied(draft, use->applied_len);
    } else if (use->verdict == RECEIPT_NOT_APPLIED && stored) {
        draft_on_missing(draft, stored);
    } else if (use->verdict == RECEIPT_LACKING && stored) {
        draft_resolve(draft, stored);
    }
}
