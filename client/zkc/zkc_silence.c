/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_silence.h"

/* These times are short because a mount with keep_trying waits only one second for its first
 * session. */
enum { ATTEMPT_PROBE_MS = 200, ATTEMPT_GRACE_MS = 100 };

static void take_results(struct zkc_silence *s, const struct zkc_silence_input *in, int64_t now_ms)
{
    s->is_alive |= in->is_alive;
    bool stays = s->is_alive && in->has_stake;
    if (stays && s->proof == ZKC_SILENCE_ELSEWHERE) {
        s->proof = ZKC_SILENCE_NOWHERE;
    }
    if (in->proof > s->proof && (!stays || in->proof == ZKC_SILENCE_AT_OWN_ADDRESS)) {
        if (s->proof == ZKC_SILENCE_NOWHERE) {
            s->due_ms = now_ms + in->timing.grace_ms;
        }
        s->proof = in->proof;
    }
}

enum zkc_silence_action zkc_silence_step(struct zkc_silence *s, const struct zkc_silence_input *in,
                                         int64_t now_ms, int *wait_ms)
{
    const struct zkc_silence_timing *t = &in->timing;
    /* On a slow link the request may be queued behind a large value, so a shrinking send queue
     * counts as progress. */
    bool is_uploading = in->unsent_bytes > 0 && in->unsent_bytes < s->unsent_bytes;
    if (in->since_ms != s->since_ms) {
        *s = (struct zkc_silence){ .since_ms = in->since_ms, .due_ms = in->since_ms + t->probe_ms };
    } else if (is_uploading) {
        *s = (struct zkc_silence){ .since_ms = in->since_ms, .due_ms = now_ms + t->probe_ms };
    }
    s->unsent_bytes = in->unsent_bytes;
    *wait_ms = -1;
    if (s->since_ms == 0) {
        return ZKC_SILENCE_WAIT;
    }
    if (s->probes > 0) {
        take_results(s, in, now_ms);
    }
    if (now_ms < s->due_ms) {
        *wait_ms = (int)(s->due_ms - now_ms);
        return ZKC_SILENCE_WAIT;
    }
    if (s->proof != ZKC_SILENCE_NOWHERE) {
        *s = (struct zkc_silence){ .since_ms = 0 };
        return ZKC_SILENCE_LEAVE;
    }
    s->probes++;
    s->is_alive = false;
    *wait_ms = t->backs_off ? (int)(now_ms - s->since_ms) : t->probe_ms;
    s->due_ms = now_ms + *wait_ms;
    return ZKC_SILENCE_PROBE;
}

struct zkc_silence_timing zkc_silence_timing_of_lease(int session_timeout_ms)
{
    return (struct zkc_silence_timing){ .probe_ms = session_timeout_ms / 20 + 1,
                                        .grace_ms = session_timeout_ms / 40 };
}

struct zkc_silence_timing zkc_silence_timing_of_attempt(bool is_alone)
{
    return (struct zkc_silence_timing){ .probe_ms = ATTEMPT_PROBE_MS * (is_alone ? 2 : 1),
                                        .backs_off = true,
                                        .grace_ms = ATTEMPT_GRACE_MS };
}
