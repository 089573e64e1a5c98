/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/timeline.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/prng.h"
#include "common/xalloc.h"

struct event {
    int64_t at_us;
    uint64_t serial;
    timeline_fn fn;
    void *arg;
};

static struct {
    uint64_t seed;
    bool is_verbose;
    struct prng rng;
    int64_t now_us;
    uint64_t serial;
    struct event *heap; /* binary, by (at_us, serial) */
    size_t count, cap;
} line;

void timeline_begin(uint64_t seed, bool is_verbose)
{
    line.seed = seed;
    line.is_verbose = is_verbose;
    prng_init(&line.rng, seed);
    prng_init(&line.rng,
              prng_next(&line.rng)); /* or the next seed's run would be this one, a step later */
    line.now_us = 1000000000;
}

void timeline_end(void)
{
    free(line.heap);
    line.heap = NULL;
    line.count = line.cap = 0;
}

int64_t timeline_now_us(void)
{
    return line.now_us;
}

int64_t chance_below(int64_t bound)
{
    return (int64_t)prng_below(&line.rng, (uint64_t)bound);
}

bool chance_one_in(int64_t count)
{
    return chance_below(count) == 0;
}

/* ---- events ------------------------------------------------------------------------------------------------------- */

static bool is_before(const struct event *a, const struct event *b)
{
    return a->at_us < b->at_us || (a->at_us == b->at_us && a->serial < b->serial);
}

void timeline_after(int64_t delay_us, timeline_fn fn, void *arg)
{
    if (line.count == line.cap) {
        line.cap = line.cap ? 2 * line.cap : 256;
        line.heap = xrealloc(line.heap, line.cap * sizeof(*line.heap));
    }
    const struct event new = { line.now_us + delay_us, line.serial++, fn, arg };
    size_t at = line.count++;
    for (; at > 0 && is_before(&new, &line.heap[(at - 1) / 2]); at = (at - 1) / 2) {
        line.heap[at] = line.heap[(at - 1) / 2];
    }
    line.heap[at] = new;
}

static struct event take_first(void)
{
    const struct event first = line.heap[0];
    const struct event last = line.heap[--line.count];
    size_t at = 0;
    for (size_t child = 1; child < line.count; child = 2 * at + 1) {
        child += child + 1 < line.count && is_before(&line.heap[child + 1], &line.heap[child]);
        if (!is_before(&line.heap[child], &last)) {
            break;
        }
        line.heap[at] = line.heap[child];
        at = child;
    }
    line.heap[at] = last;
    return first;
}

void timeline_run(const bool *is_over, int64_t us_max)
{
    int64_t end_us = line.now_us + us_max;
    while (!*is_over && line.count > 0 && line.heap[0].at_us <= end_us) {
        struct event next = take_first();
        line.now_us = next.at_us;
        next.fn(next.arg);
    }
}

/* ---- what is told --------------------------------------------------------------------------------------------------- */

void timeline_note(const char *fmt, ...)
{
    if (!line.is_verbose) {
        return;
    }
    va_list ap;
    va_start(ap, fmt);
    printf("%10.3f  ", (double)line.now_us / 1000 - 1000000);
    vprintf(fmt, ap);
    putchar('\n');
    va_end(ap);
}

void timeline_fail(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    printf("seed %" PRIu64 " at %.3f ms: ", line.seed, (double)line.now_us / 1000 - 1000000);
    vprintf(fmt, ap);
    putchar('\n');
    va_end(ap);
    fflush(stdout);
    _Exit(1);
}
