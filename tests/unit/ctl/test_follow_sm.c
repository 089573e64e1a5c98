/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A seeded simulation of a group of followers. It runs core/follow_sm.c and the rules of core/report.c against a model of the
 * tree, the locks, the inotify watches and each host's disk. FOLLOW_SEEDS sets the number of runs.
 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/prng.h"
#include "ctl/core/follow_sm.h"

enum { HOSTS = 8, TURNS = 3, CHANGES_MAX = 256, CHAOS_STEPS = 2500, SETTLE_STEPS_MAX = 100000 };

enum value {
    VALUE_NONE,
    VALUE_GOOD_A,
    VALUE_GOOD_B,
    VALUE_TYPO,  /* fails the check */
    VALUE_BAD_A, /* fails the verification */
    VALUE_BAD_B,
    VALUE_EARLY, /* fails the verification until the hosts are prepared for it */
    VALUE_LOCAL, /* written on the host, and never the source */
    VALUE_FINAL,
};

struct change {
    enum value value;
    int retries;
    int installs; /* by hosts that read this change in their turn */
};

struct turn {
    struct report report;
    int holder; /* -1: none */
};

struct disk {
    enum value installed, previous, running;
    bool is_unverified;
};

struct host {
    struct follow sm;
    struct disk disk;
    struct report listed; /* REPORT_NONE: not listed */
    bool is_alive, is_sick, is_cut_off;
    bool is_reloading; /* between the install and the verification */
    bool is_woken, watches_turns, watches_disk;
    int shown, read; /* the change that its mount shows, and the one that it has read; -1: none */
    enum value loaded;
    int turn;
    bool has_descriptor; /* of that turn; the lock may be lost */
};

static struct {
    uint64_t seed;
    struct prng prng;
    bool has_faults, is_prepared;
    int parallel, last;
    struct change changes[CHANGES_MAX];
    struct turn turns[TURNS];
    struct host hosts[HOSTS];
} world;

static bool is_reached[FOLLOW_DONE][FOLLOW_EVENT_COUNT];

#define check(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fail_msg("seed %lu: %s", (unsigned long)world.seed, #condition);                       \
        }                                                                                          \
    } while (0)

static int below(int bound)
{
    return (int)prng_below(&world.prng, (uint64_t)bound);
}

static bool is_fault(int one_in)
{
    return world.has_faults && below(one_in) == 0;
}

static int index_of(const struct host *h)
{
    return (int)(h - world.hosts);
}

static enum value value_of(const struct host *h)
{
    return world.changes[h->read].value;
}

/* ---- the tree ---------------------------------------------------------------------------------------------------------- */

static void edit(enum value value, int retries)
{
    const struct change *last = &world.changes[world.last];
    if (value != last->value || retries > 0) {
        check(world.last + 1 < CHANGES_MAX);
        world.changes[++world.last] = (struct change){ value, last->retries + retries, 0 };
    }
}

static void show(struct host *h, int change)
{
    h->is_woken |= change != h->shown;
    h->shown = change;
}

/* A lock can raise events in the directory too. */
static void wake_watchers_of_turns(void)
{
    for (int i = 0; i < HOSTS; i++) {
        world.hosts[i].is_woken |= world.hosts[i].watches_turns;
    }
}

static void release_turn(struct host *h)
{
    if (world.turns[h->turn].holder == index_of(h)) {
        world.turns[h->turn].holder = -1;
    }
    h->has_descriptor = false;
}

static bool lock_turn(struct host *h, int number)
{
    if (world.turns[number].holder >= 0) {
        return false;
    }
    world.turns[number].holder = index_of(h);
    h->turn = number;
    h->has_descriptor = true;
    if (below(2)) {
        wake_watchers_of_turns();
    }
    show(h, world.last);
    return true;
}

/* A write whose reply is lost has been applied. */
static enum follow_event write_turn(struct host *h, const struct report *report)
{
    if (world.turns[h->turn].holder != index_of(h)) {
        return FOLLOW_ON_ERROR;
    }
    world.turns[h->turn].report = *report;
    wake_watchers_of_turns();
    return is_fault(20) ? FOLLOW_ON_ERROR : FOLLOW_ON_OK;
}

static void end_session(struct host *h)
{
    if (world.turns[h->turn].holder == index_of(h)) {
        world.turns[h->turn].holder = -1;
    }
    h->listed.state = REPORT_NONE;
    h->is_woken = true;
}

/* ---- a follower's operations; BLOCKED is one that has not finished ----------------------------------------------------- */

#define BLOCKED FOLLOW_EVENT_COUNT

static bool reload(struct host *h)
{
    enum value value = h->disk.running = h->disk.installed;
    bool passes = !h->is_sick && value != VALUE_BAD_A && value != VALUE_BAD_B &&
                  (value != VALUE_EARLY || world.is_prepared);
    h->loaded = passes ? value : VALUE_NONE;
    if (passes) {
        h->disk.previous = VALUE_NONE;
        h->disk.is_unverified = false;
    }
    return passes;
}

static void roll_back(struct host *h)
{
    if (h->disk.previous != VALUE_NONE) {
        h->disk.installed = h->disk.previous;
        h->disk.previous = VALUE_NONE;
        reload(h);
    }
}

static enum follow_event install(struct host *h)
{
    if (h->is_reloading) {
        h->is_reloading = false;
        if (reload(h)) {
            return FOLLOW_ON_OK;
        }
        roll_back(h);
        return FOLLOW_ON_REJECTED;
    }
    if (is_fault(20)) {
        return FOLLOW_ON_UNWRITABLE;
    }
    h->disk.previous = h->disk.installed;
    h->disk.installed = value_of(h);
    h->disk.is_unverified = h->is_reloading = true;
    check(value_of(h) != VALUE_TYPO);
    if (value_of(h) == VALUE_BAD_A || value_of(h) == VALUE_BAD_B) {
        check(++world.changes[h->read].installs <= world.parallel);
    }
    return BLOCKED;
}

static enum follow_event read_source(struct host *h, char *version)
{
    h->is_woken = h->watches_turns = h->watches_disk = false;
    if (is_fault(100)) {
        h->read = -1;
        return FOLLOW_ON_UNREADABLE;
    }
    const struct change *change = &world.changes[h->shown];
    snprintf(version, REPORT_VERSION_BYTES, "%d-%d", change->value, change->retries);
    bool is_same = h->read >= 0 && strcmp(version, h->sm.report.version) == 0;
    h->read = h->shown;
    return is_same ? FOLLOW_ON_SAME : FOLLOW_ON_NEW;
}

static enum follow_event prepare(const struct host *h)
{
    if (h->loaded == value_of(h) && h->disk.installed == value_of(h) && !h->disk.is_unverified) {
        return is_fault(10) ? FOLLOW_ON_UNVERIFIED : FOLLOW_ON_SAME;
    }
    if (is_fault(30)) {
        return below(2) ? FOLLOW_ON_UNWRITABLE : FOLLOW_ON_ERROR;
    }
    return value_of(h) == VALUE_TYPO ? FOLLOW_ON_REJECTED : FOLLOW_ON_OK;
}

static enum follow_event check_turns(struct host *h, char *cause)
{
    struct report outcome = h->sm.report;
    h->watches_turns = true;
    for (int i = 0; i < world.parallel; i++) {
        bool is_vacant = i == h->turn || world.turns[i].holder < 0;
        if (report_holds_version(&world.turns[i].report, is_vacant, outcome.version, &outcome)) {
            memcpy(cause, outcome.message, REPORT_MESSAGE_BYTES);
            return outcome.state == REPORT_HELD ? FOLLOW_ON_HELD : FOLLOW_ON_REJECTED;
        }
    }
    return FOLLOW_ON_OK;
}

static enum follow_event review_hold(struct host *h)
{
    h->watches_turns = true;
    for (int i = 0; i < world.parallel; i++) {
        if (report_still_holds(&world.turns[i].report, &h->sm.report)) {
            return FOLLOW_ON_SAME;
        }
    }
    return FOLLOW_ON_NONE;
}

static enum follow_event record_turn(struct host *h)
{
    if (h->sm.turn.state == REPORT_NONE) {
        return FOLLOW_ON_OK;
    }
    bool is_ours = h->has_descriptor;
    if (!is_ours && !lock_turn(h, h->turn)) {
        return BLOCKED;
    }
    const struct report *turn = &world.turns[h->turn].report;
    is_ours |= strcmp(turn->host, h->sm.turn.host) == 0 &&
               report_state_for(turn, h->sm.turn.version) == REPORT_RUNNING;
    enum follow_event event = is_ours ? write_turn(h, &h->sm.turn) : FOLLOW_ON_OK;
    if (event == FOLLOW_ON_OK || world.turns[h->turn].holder != index_of(h)) {
        release_turn(h);
    }
    return event;
}

static enum follow_event survey(const struct host *h)
{
    static struct report listed[HOSTS];
    size_t count = 0;
    for (int i = 0; i < HOSTS; i++) {
        if (world.hosts[i].listed.state != REPORT_NONE) {
            listed[count++] = world.hosts[i].listed;
        }
    }
    bool runs = report_runs_on_all_others(listed, count, &h->sm.report);
    return runs ? FOLLOW_ON_OK : FOLLOW_ON_NONE;
}

static enum follow_event find_outdated(struct host *h)
{
    release_turn(h);
    for (int i = 0; i < world.parallel; i++) {
        if (report_is_outdated(&world.turns[i].report, h->sm.report.version)) {
            return lock_turn(h, i) ? FOLLOW_ON_OK : BLOCKED;
        }
    }
    return FOLLOW_ON_NONE;
}

static enum follow_event erase(struct host *h)
{
    struct report pending = h->sm.report;
    pending.state = REPORT_PENDING;
    enum follow_event event = write_turn(h, &pending);
    release_turn(h);
    return event;
}

static enum follow_event publish(struct host *h)
{
    if (h->is_cut_off) {
        return FOLLOW_ON_ERROR;
    }
    h->listed = h->sm.report;
    return FOLLOW_ON_OK;
}

static enum follow_event inspect(struct host *h)
{
    h->watches_disk = true;
    if (h->disk.installed == value_of(h)) {
        return FOLLOW_ON_SAME;
    }
    h->loaded = VALUE_NONE;
    return FOLLOW_ON_CHANGED;
}

static enum follow_event perform_in_group(struct host *h, char *detail)
{
    switch (h->sm.state) {
    case FOLLOW_READ:
    case FOLLOW_READ_IN_TURN:
    case FOLLOW_READ_TO_ERASE:
        return read_source(h, detail);
    case FOLLOW_TAKE_TURN:
        return lock_turn(h, below(world.parallel)) ? FOLLOW_ON_OK : BLOCKED;
    case FOLLOW_CHECK_TURNS:
        return check_turns(h, detail);
    case FOLLOW_REVIEW_HOLD:
        return review_hold(h);
    case FOLLOW_BEGIN_TURN:
        return write_turn(h, &h->sm.report);
    case FOLLOW_FIND_OUTDATED:
        return find_outdated(h);
    case FOLLOW_ERASE:
        return erase(h);
    case FOLLOW_JOIN:
    case FOLLOW_ANNOUNCE:
        return publish(h);
    default:
        return record_turn(h);
    }
}

static enum follow_event perform(struct host *h, char *detail)
{
    switch (h->sm.state) {
    case FOLLOW_RECOVER:
        h->loaded = h->disk.installed;
        roll_back(h);
        return FOLLOW_ON_OK;
    case FOLLOW_PREPARE:
        release_turn(h);
        return prepare(h);
    case FOLLOW_PREPARE_IN_TURN:
        return prepare(h);
    case FOLLOW_INSTALL:
        return install(h);
    case FOLLOW_SURVEY:
        return h->is_cut_off ? FOLLOW_ON_NONE : survey(h);
    case FOLLOW_INSPECT:
    case FOLLOW_INSPECT_CHANGED:
        return inspect(h);
    case FOLLOW_REPORT:
    case FOLLOW_REPORT_ERROR:
        if (!follow_owes_outcome(&h->sm)) {
            release_turn(h);
        }
        return publish(h);
    case FOLLOW_IDLE:
    case FOLLOW_BACK_OFF:
        if (is_fault(100)) {
            return FOLLOW_ON_HANGUP;
        }
        return h->is_woken || h->sm.state == FOLLOW_BACK_OFF ? FOLLOW_ON_OK : BLOCKED;
    default:
        return h->is_cut_off ? FOLLOW_ON_ERROR : perform_in_group(h, detail);
    }
}

/* ---- the group --------------------------------------------------------------------------------------------------------- */

static void start(struct host *h, bool is_new)
{
    char name[16];
    snprintf(name, sizeof(name), "h%d", index_of(h));
    *h = (struct host){ .disk = is_new ? (struct disk){ 0 } : h->disk,
                        .is_alive = true,
                        .shown = world.last,
                        .read = -1 };
    follow_init(&h->sm, name);
}

static void stop(struct host *h)
{
    end_session(h);
    h->is_alive = false;
}

static bool is_idle(const struct host *h)
{
    return h->sm.state == FOLLOW_IDLE && !h->is_woken;
}

static void step(struct host *h)
{
    char detail[REPORT_MESSAGE_BYTES] = "";
    if (!h->is_cut_off && h->shown < world.last && below(3) == 0) {
        show(h, h->shown + 1);
    }
    bool stops = is_fault(400) && follow_accepts(&h->sm, FOLLOW_ON_STOP);
    enum follow_event event = stops ? FOLLOW_ON_STOP : perform(h, detail);
    if (event != BLOCKED) {
        check(follow_accepts(&h->sm, event));
        is_reached[h->sm.state][event] = true;
        h->is_woken |= stops; /* the signal ends the next wait too */
        follow_step(&h->sm, event, detail);
    }
    if (h->sm.state == FOLLOW_DONE) {
        stop(h);
    } else if (is_idle(h) && h->listed.state == REPORT_APPLIED) {
        check(h->disk.installed == value_of(h) && h->disk.running == value_of(h));
    }
}

static void change_disk(struct host *h)
{
    bool repairs = h->sm.outcome == FOLLOW_CHANGED && h->loaded == VALUE_NONE && is_idle(h);
    h->disk.installed = repairs ? value_of(h) : VALUE_LOCAL;
    h->disk.running = VALUE_LOCAL;
    h->is_woken |= h->watches_disk;
}

/* The host's own changes stay clear of an install and of a restart, where the follower cannot tell them from its own. */
static void disturb(struct host *h)
{
    int kind = below(20);
    if (kind < 6) {
        edit(VALUE_GOOD_A + below(VALUE_EARLY), 0);
    } else if (kind < 8 && world.last > 0) {
        edit(world.changes[world.last - 1].value, 0);
    } else if (kind == 8) {
        edit(world.changes[world.last].value, 1);
    } else if (!h->is_alive) {
        start(h, below(2) || h->disk.running != h->disk.installed);
        h->is_sick = below(6) == 0;
    } else if (h->is_cut_off) {
        h->is_cut_off = false;
    } else if (kind < 11) {
        stop(h);
    } else if (kind < 14) {
        end_session(h);
        h->is_cut_off = below(2);
    } else if (h->sm.state == FOLLOW_IDLE) {
        change_disk(h);
    }
}

static void settle(void)
{
    for (int steps = 0, busy = 1; busy > 0; steps++) {
        check(steps < SETTLE_STEPS_MAX);
        struct host *h = &world.hosts[below(HOSTS)];
        if (h->is_alive) {
            step(h);
        }
        busy = 0;
        for (h = world.hosts; h < world.hosts + HOSTS; h++) {
            busy += h->is_alive && (!is_idle(h) || h->shown < world.last);
        }
    }
}

static void roll_out(enum value value, enum value expected)
{
    edit(value, 0);
    settle();
    for (const struct host *h = world.hosts; h < world.hosts + HOSTS; h++) {
        check(!h->is_alive || h->disk.running == expected);
        check(!h->is_alive || (h->listed.state == REPORT_APPLIED) == (value == expected));
    }
}

static void begin(uint64_t seed)
{
    memset(&world, 0, sizeof(world));
    world.seed = seed;
    prng_init(&world.prng, seed);
    world.parallel = 1 + below(TURNS);
    world.changes[0].value = VALUE_GOOD_A;
    for (int i = 0; i < TURNS; i++) {
        world.turns[i].holder = -1;
    }
    for (int i = 0; i < HOSTS; i++) {
        start(&world.hosts[i], true);
    }
}

static void end_holds(void)
{
    roll_out(VALUE_EARLY, VALUE_FINAL);
    roll_out(below(2) ? VALUE_FINAL : VALUE_TYPO, VALUE_FINAL);
    world.is_prepared = true;
    roll_out(VALUE_EARLY, VALUE_EARLY);

    struct host *newcomer = &world.hosts[0];
    stop(newcomer);
    start(newcomer, true);
    newcomer->is_sick = true;
    settle();
    check(newcomer->listed.state == REPORT_FAILED);
    stop(&world.hosts[1]);
    start(&world.hosts[1], true);
    stop(newcomer);
    roll_out(VALUE_EARLY, VALUE_EARLY);
}

static void run(uint64_t seed)
{
    begin(seed);
    world.has_faults = true;
    for (int i = 0; i < CHAOS_STEPS; i++) {
        struct host *h = &world.hosts[below(HOSTS)];
        if (below(25) == 0) {
            disturb(h);
        } else if (h->is_alive) {
            step(h);
        }
    }
    world.has_faults = false;
    for (struct host *h = world.hosts; h < world.hosts + HOSTS; h++) {
        if (!h->is_alive) {
            start(h, true);
        }
        h->is_sick = h->is_cut_off = false;
    }
    roll_out(VALUE_FINAL, VALUE_FINAL);
    roll_out(VALUE_BAD_A, VALUE_FINAL);
    roll_out(VALUE_FINAL, VALUE_FINAL);
    if (seed % 4 != 0) {
        end_holds();
    }
}

static void test_bad_value_is_bounded_and_good_one_reaches_all(void **state)
{
    (void)state;
    const char *seeds = getenv("FOLLOW_SEEDS");
    for (uint64_t seed = 1; seed <= (seeds ? strtoull(seeds, NULL, 10) : 1000); seed++) {
        run(seed);
    }
    /* The model has a group, no --once, and no second follower of a path. */
    is_reached[FOLLOW_TAKE_TURN][FOLLOW_ON_ALONE] = true;
    is_reached[FOLLOW_RECOVER][FOLLOW_ON_ERROR] = true;
    for (struct follow f = { .state = FOLLOW_RECOVER }; f.state < FOLLOW_DONE; f.state++) {
        for (int event = 0; event < FOLLOW_EVENT_COUNT && f.state != FOLLOW_CONFIRM; event++) {
            if (follow_accepts(&f, event) && !is_reached[f.state][event]) {
                fail_msg("no run has had event %d in state %d", event, f.state);
            }
        }
    }
}

static void test_follower_without_a_group_confirms_its_source_and_has_no_turn(void **state)
{
    static const enum follow_event events[] = { FOLLOW_ON_OK,  FOLLOW_ON_OK, FOLLOW_ON_OK,
                                                FOLLOW_ON_NEW, FOLLOW_ON_OK, FOLLOW_ON_ALONE };
    struct follow f;
    (void)state;
    follow_init(&f, "h");
    for (size_t i = 0; i < sizeof(events) / sizeof(events[0]); i++) {
        follow_step(&f, events[i], "");
    }
    assert_int_equal(f.state, FOLLOW_CONFIRM);
    follow_step(&f, FOLLOW_ON_OK, NULL);
    assert_false(follow_accepts(&f, FOLLOW_ON_STOP));
    follow_step(&f, FOLLOW_ON_REJECTED, "cause");
    assert_int_equal(f.report.state, REPORT_FAILED);
    assert_string_equal(f.report.message, "cause");
    assert_int_equal(f.turn.state, REPORT_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bad_value_is_bounded_and_good_one_reaches_all),
        cmocka_unit_test(test_follower_without_a_group_confirms_its_source_and_has_no_turn),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
