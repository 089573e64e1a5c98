/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_rotation.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/xalloc.h"

enum {
    HOST_MS = 500,     /* the timeout for the TCP connect in the first round of attempts */
    SESSION_MS = 2000, /* the additional time for the session handshake */
    PAUSE_MS = 25,     /* the pause after the first failed round of attempts */
    PAUSE_MS_MAX = 1000,
    DOUBLINGS_MAX = 6,
    REST_MS = 1000, /* the backoff after a refused login; doubles with each further refusal */
    REST_MS_MAX = 30000,
    SHORT_MS = 50, /* a connection that ends sooner than this counts as a failed attempt */
};

void zkc_rotation_fini(struct zkc_rotation *l)
{
    free(l->targets);
    memset(l, 0, sizeof(*l));
}

static struct zkc_target *find_target(const struct zkc_rotation *l, const char *address)
{
    for (size_t i = 0; i < l->count; i++) {
        if (strcmp(l->targets[i].address.text, address) == 0) {
            return &l->targets[i];
        }
    }
    return NULL;
}

void zkc_rotation_set(struct zkc_rotation *l, const struct address *addresses, size_t count)
{
    struct zkc_target *targets = xcalloc(count ? count : 1, sizeof(*targets));
    size_t current = count;
    for (size_t i = 0; i < count; i++) {
        const struct zkc_target *known = find_target(l, addresses[i].text);
        if (known) {
            targets[i] = *known;
            current = known == &l->targets[l->current] ? i : current;
        }
        targets[i].address = addresses[i];
    }
    free(l->targets);
    l->targets = targets;
    l->count = count;
    l->current = current;
}

void zkc_rotation_prefer(struct zkc_rotation *l, const char *address)
{
    struct zkc_target *target = find_target(l, address);
    if (target) {
        target->failed = 0;
        target->error = 0;
        /* If the preferred address is a learned one, mark all other addresses as tried. Otherwise
         * the configured addresses would be tried before it. */
        for (size_t i = 0; target->address.is_learned && i < l->count; i++) {
            l->targets[i].is_tried = true;
        }
        target->is_tried = false;
        l->resume_ms = 0;
    }
}

void zkc_rotation_repeat(struct zkc_rotation *l)
{
    for (size_t i = 0; l->current < l->count && i < l->count; i++) {
        l->targets[i].is_tried = i != l->current;
    }
    l->resume_ms = 0;
}

/* Returns ms, doubled once for each failed round of attempts, but at most DOUBLINGS_MAX times. */
static int longer(const struct zkc_rotation *l, int ms)
{
    return ms << (l->rounds < DOUBLINGS_MAX ? l->rounds : DOUBLINGS_MAX);
}

static void begin_round(struct zkc_rotation *l)
{
    for (size_t i = 0; i < l->count; i++) {
        l->targets[i].is_tried = false;
    }
}

static void end_round(struct zkc_rotation *l, int64_t now_ms)
{
    int pause_ms = longer(l, PAUSE_MS);
    l->resume_ms = now_ms + (pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX);
    l->rounds++;
    begin_round(l);
}

static bool comes_before(const struct zkc_target *a, const struct zkc_target *b)
{
    if ((a->error == ETIMEDOUT) != (b->error == ETIMEDOUT)) {
        return b->error == ETIMEDOUT;
    }
    if (a->address.is_learned != b->address.is_learned) {
        return b->address.is_learned;
    }
    return a->failed < b->failed;
}

static struct zkc_target *find_next(struct zkc_rotation *l, int64_t now_ms)
{
    struct zkc_target *next = NULL;
    for (size_t i = 0; i < l->count; i++) {
        struct zkc_target *target = &l->targets[i];
        if (!target->is_tried && target->backoff_until_ms <= now_ms &&
            (!next || comes_before(target, next))) {
            next = target;
        }
    }
    return next;
}

/* Returns the earliest time at which the backoff of an address ends. The rotation must not be
 * empty. */
static int64_t end_of_rest(const struct zkc_rotation *l)
{
    int64_t end_ms = INT64_MAX;
    for (size_t i = 0; i < l->count; i++) {
        int64_t until_ms = l->targets[i].backoff_until_ms;
        end_ms = until_ms < end_ms ? until_ms : end_ms;
    }
    return end_ms;
}

void zkc_rotation_reset_backoff(struct zkc_rotation *l)
{
    for (size_t i = 0; i < l->count; i++) {
        l->targets[i].refused = 0;
        l->targets[i].backoff_until_ms = 0;
    }
}

const char *zkc_rotation_next(struct zkc_rotation *l, int64_t now_ms, int *wait_ms)
{
    if (l->count == 0) {
        *wait_ms = -1;
        return NULL;
    }
    int64_t rest_ms = end_of_rest(l) - now_ms;
    if (rest_ms > 0) {
        *wait_ms = (int)rest_ms;
        return NULL;
    }
    struct zkc_target *next = find_next(l, now_ms);
    if (!next) {
        end_round(l, now_ms);
        next = find_next(l, now_ms);
    }
    *wait_ms = l->resume_ms > now_ms ? (int)(l->resume_ms - now_ms) : 0;
    if (!next || *wait_ms != 0) {
        return NULL;
    }
    next->is_tried = true;
    l->current = (size_t)(next - l->targets);
    l->since_ms = now_ms;
    return next->address.text;
}

int zkc_rotation_left_ms(const struct zkc_rotation *l, int64_t now_ms, bool is_host_there)
{
    int limit_ms = longer(l, HOST_MS) + (is_host_there ? longer(l, SESSION_MS) : 0);
    int64_t left_ms = l->since_ms + limit_ms - now_ms;
    return left_ms > 0 ? (int)left_ms : 0;
}

void zkc_rotation_note_verified(struct zkc_rotation *l, int64_t now_ms)
{
    l->since_ms = now_ms;
}

void zkc_rotation_note_connected(struct zkc_rotation *l, int64_t now_ms)
{
    l->is_connected = true;
    l->since_ms = now_ms;
    if (l->current < l->count) {
        l->targets[l->current].error = 0;
    }
}

/* Starts the backoff of an address after a refused login or a failed verification. The address is
 * not marked as tried, so that this failure does not lengthen the pauses between attempts at the
 * other addresses. */
static void begin_rest(struct zkc_target *target, int64_t now_ms)
{
    int rest_ms = REST_MS << (target->refused < DOUBLINGS_MAX ? target->refused : DOUBLINGS_MAX);
    target->backoff_until_ms = now_ms + (rest_ms < REST_MS_MAX ? rest_ms : REST_MS_MAX);
    target->refused++;
    target->is_tried = false;
}

void zkc_rotation_note_failed(struct zkc_rotation *l, int64_t now_ms, int error)
{
    bool was_served = l->is_connected && error != ZKC_ROTATION_REFUSES_LOGIN;
    if (l->is_connected && now_ms - l->since_ms >= SHORT_MS) {
        l->rounds = 0;
        l->resume_ms = 0;
        begin_round(l);
    }
    l->is_connected = false;
    if (l->current < l->count) {
        l->targets[l->current].failed = ++l->failures;
        l->targets[l->current].error = error;
        l->targets[l->current].refused = was_served ? 0 : l->targets[l->current].refused;
        if (error == ZKC_ROTATION_REFUSES_LOGIN || error == ZKC_ROTATION_UNVERIFIED) {
            begin_rest(&l->targets[l->current], now_ms);
        }
    }
}

static bool is_alternative(const struct zkc_rotation *l, size_t index, bool is_learned)
{
    const struct zkc_target *target = &l->targets[index];
    return index != l->current && target->address.is_learned == is_learned && target->refused == 0;
}

const struct address *zkc_rotation_find_alternative(const struct zkc_rotation *l, bool is_learned,
                                                    unsigned turn)
{
    size_t count = 0;
    for (size_t i = 0; i < l->count; i++) {
        count += is_alternative(l, i, is_learned);
    }
    for (size_t i = 0, seen = 0; i < l->count && count > 0; i++) {
        if (is_alternative(l, i, is_learned) && seen++ == turn % count) {
            return &l->targets[i].address;
        }
    }
    bool is_given = l->current < l->count && !l->targets[l->current].address.is_learned;
    return is_given && !is_learned ? &l->targets[l->current].address : NULL;
}

const struct address *zkc_rotation_find_refusing(const struct zkc_rotation *l)
{
    for (size_t i = 0; i < l->count; i++) {
        if (l->targets[i].error == ZKC_ROTATION_REFUSES_SESSION) {
            return &l->targets[i].address;
        }
    }
    return NULL;
}

bool zkc_rotation_is_login_refused(const struct zkc_rotation *l)
{
    bool is_refused = false;
    for (size_t i = 0; i < l->count; i++) {
        const struct zkc_target *target = &l->targets[i];
        if (target->error == ZKC_ROTATION_REFUSES_LOGIN) {
            is_refused = true;
        } else if (!target->address.is_learned) {
            return false;
        }
    }
    return is_refused;
}

static const char *error_text(int error)
{
    switch (error) {
    case ZKC_ROTATION_REFUSES_SESSION:
        return "closed the connection without a session";
    case ZKC_ROTATION_REFUSES_LOGIN:
        return "refuses the login";
    case ZKC_ROTATION_UNVERIFIED:
        return "may belong to another ensemble";
    default:
        return strerror(error);
    }
}

void zkc_rotation_describe(const struct zkc_rotation *l, struct buf *out)
{
    for (size_t i = 0; i < l->count; i++) {
        const struct zkc_target *target = &l->targets[i];
        const char *address = target->address.text;
        if (!target->failed || !target->error) {
            continue;
        }
        buf_append_str(out, buf_readable(out) > 0 ? "; " : "");
        buf_append_str(out, target->address.host);
        if (strcmp(target->address.host, address) != 0) {
            buf_printf(out, " (%s)", address);
        }
        buf_printf(out, ": %s", error_text(target->error));
    }
}
