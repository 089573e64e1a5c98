/* SPDX-License-Identifier: Apache-2.0 */
/* A seeded simulation of `zkfsctl publish --tolerate`, and of a rollback without that option. The
 * simulated publisher runs core/tolerance.c and core/census.c, and the simulated hosts run
 * core/follow_sm.c. Each read or write of a file is a separate step, and any host or the publisher
 * can be killed between two steps. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/prng.h"
#include "ctl/core/follow_sm.h"
#include "ctl/core/tolerance.h"

enum { SEEDS = 300, HOSTS_MAX = 10, TURNS_MAX = 3, CHAOS_STEPS = 1500, STEPS_MAX = 100000 };
enum { UNLOCKED = -1, PUBLISHER = HOSTS_MAX };

static const char new_version[] = "new";
static const char previous_version[] = "previous";

struct host {
    char name[8];
    bool is_up, is_listed;
    bool refuses, fails; /* these apply to the new version */
    bool is_stuck;       /* every reload fails */
    bool boots_slowly;   /* it starts on the new version, and reports a failure without a turn */
    bool has_run;
    bool has_failed_turn; /* it has begun a turn with the new version, and recorded no success */
    bool has_failed_previous;
    const char *loaded; /* the version that the service runs, or NULL */
    int turn; /* the index of the file in GROUP/turns that the host has locked, or UNLOCKED */
    struct follow sm;
    struct report listed; /* GROUP/hosts/NAME */
    bool is_noted;        /* GROUP/tolerated/NAME exists */
};

enum publisher_state { READ_HOSTS, READ_TURNS, DECIDE, LOCK, NOTE, RELEASE, FINISHED };

struct world {
    uint64_t seed;
    struct prng random;
    int host_count, parallel;
    const char *version; /* the version that is published */
    bool is_previous_deadly;
    int holds_ended;
    struct host hosts[HOSTS_MAX];
    struct report turns[TURNS_MAX];
    int lockers[TURNS_MAX];
    enum publisher_state publisher;
    struct tolerance tolerance;
    struct census census;
};

#define CHECK(w, condition)                                                                        \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fail_msg("seed %" PRIu64 ": %s", (w)->seed, #condition);                               \
        }                                                                                          \
    } while (0)

static int pick(struct world *w, int count)
{
    return (int)prng_below(&w->random, (uint64_t)count);
}

/* ---- the followers --------------------------------------------------------------------------- */

static void unlock_turn(struct world *w, struct host *h)
{
    if (h->turn != UNLOCKED) {
        w->lockers[h->turn] = UNLOCKED;
    }
    h->turn = UNLOCKED;
}

static void start_host(struct host *h)
{
    follow_init(&h->sm, h->name);
    h->is_up = true;
}

static void crash_host(struct world *w, struct host *h)
{
    unlock_turn(w, h);
    h->is_up = h->is_listed = false;
}

static enum follow_event check_turns(const struct world *w, const struct host *h,
                                     struct report *outcome)
{
    *outcome = h->sm.report;
    for (int i = 0; i < w->parallel; i++) {
        bool is_vacant = i == h->turn || w->lockers[i] == UNLOCKED;
        if (report_holds_version(&w->turns[i], is_vacant, outcome->version, outcome)) {
            return outcome->state == REPORT_HELD ? FOLLOW_ON_HELD : FOLLOW_ON_REJECTED;
        }
    }
    return FOLLOW_ON_OK;
}

static enum follow_event review_hold(const struct world *w, const struct host *h)
{
    for (int i = 0; i < w->parallel; i++) {
        if (report_still_holds(&w->turns[i], &h->sm.report)) {
            return FOLLOW_ON_SAME;
        }
    }
    return FOLLOW_ON_NONE;
}

static const char *version_of(const struct host *h)
{
    return strcmp(h->sm.report.version, new_version) == 0 ? new_version : previous_version;
}

/* Finds out whether all other hosts run the version that has failed on `h`. A real follower
 * overlooks the hosts that are down, for which the bounds of these tests do not hold. */
static enum follow_event survey(const struct world *w, const struct host *h)
{
    for (int i = 0; i < w->host_count; i++) {
        if (&w->hosts[i] != h && w->hosts[i].loaded != version_of(h)) {
            return FOLLOW_ON_NONE;
        }
    }
    return w->host_count > 1 ? FOLLOW_ON_OK : FOLLOW_ON_NONE;
}

static enum follow_event prepare(struct host *h)
{
    bool is_new = version_of(h) == new_version;
    if (is_new && h->boots_slowly) {
        h->loaded = new_version;
        return FOLLOW_ON_UNVERIFIED;
    }
    if (h->loaded == version_of(h)) {
        return FOLLOW_ON_SAME;
    }
    return is_new && h->refuses ? FOLLOW_ON_REJECTED : FOLLOW_ON_OK;
}

static enum follow_event install(const struct world *w, struct host *h)
{
    bool is_new = version_of(h) == new_version;
    bool fails = h->is_stuck || (is_new ? h->fails : w->is_previous_deadly);
    h->has_run = true;
    h->has_failed_previous = h->has_failed_previous || (fails && !is_new);
    h->loaded = fails ? NULL : version_of(h);
    return fails ? FOLLOW_ON_REJECTED : FOLLOW_ON_OK;
}

/* Simulates the operation that the host's state machine requests in its current state, and returns
 * the resulting event. Any text that accompanies the event is stored in detail->message. */
static enum follow_event perform(struct world *w, struct host *h, struct report *detail)
{
    switch (h->sm.state) {
    case FOLLOW_REPORT:
        unlock_turn(w, h);
        /* fall through */
    case FOLLOW_JOIN:
    case FOLLOW_ANNOUNCE:
        h->listed = h->sm.report;
        h->is_listed = true;
        return FOLLOW_ON_OK;
    case FOLLOW_READ:
    case FOLLOW_READ_IN_TURN:
        if (strcmp(h->sm.report.version, w->version) == 0) {
            return FOLLOW_ON_SAME;
        }
        strcpy(detail->message, w->version);
        return FOLLOW_ON_NEW;
    case FOLLOW_PREPARE:
    case FOLLOW_PREPARE_IN_TURN:
        return prepare(h);
    case FOLLOW_CHECK_TURNS:
        return check_turns(w, h, detail);
    case FOLLOW_REVIEW_HOLD:
        return review_hold(w, h);
    case FOLLOW_BEGIN_TURN:
        w->turns[h->turn] = h->sm.report;
        h->has_failed_turn = h->has_failed_turn || version_of(h) == new_version;
        return FOLLOW_ON_OK;
    case FOLLOW_INSTALL:
        return install(w, h);
    case FOLLOW_END_TURN:
        w->turns[h->turn] = h->sm.turn;
        h->has_failed_turn = h->has_failed_turn && h->loaded != new_version;
        unlock_turn(w, h);
        return FOLLOW_ON_OK;
    case FOLLOW_SURVEY:
        return survey(w, h);
    case FOLLOW_FIND_OUTDATED:
        return FOLLOW_ON_NONE;
    case FOLLOW_INSPECT:
        return FOLLOW_ON_SAME;
    default:
        return FOLLOW_ON_OK;
    }
}

static void step_host(struct world *w, struct host *h)
{
    if (h->sm.state == FOLLOW_TAKE_TURN) {
        int turn = pick(w, w->parallel);
        if (w->lockers[turn] != UNLOCKED) {
            return;
        }
        w->lockers[turn] = (int)(h - w->hosts);
        h->turn = turn;
    }
    static struct report detail;
    detail.message[0] = '\0';
    enum follow_event event = perform(w, h, &detail);
    follow_step(&h->sm, event, detail.message);
}

/* ---- the publisher --------------------------------------------------------------------------- */

static void read_hosts(struct world *w)
{
    census_fini(&w->census);
    census_init(&w->census, w->version);
    for (int i = 0; i < w->host_count; i++) {
        if (w->hosts[i].is_listed) {
            census_add_host(&w->census, w->hosts[i].name, &w->hosts[i].listed);
        }
    }
}

static struct host *host_of(struct world *w, const struct report *turn)
{
    return &w->hosts[atoi(turn->host + 1)];
}

static void read_turns(struct world *w)
{
    for (int i = 0; i < w->parallel; i++) {
        const struct report *turn = &w->turns[i];
        if (census_lacks_host_of(&w->census, turn) && host_of(w, turn)->is_listed) {
            census_add_host(&w->census, turn->host, &(struct report){ .state = REPORT_PENDING });
        }
        census_add_turn(&w->census, (char[]){ (char)('0' + i), '\0' }, turn);
    }
}

static enum publisher_state decide(struct world *w)
{
    for (int i = 0; i < w->host_count; i++) {
        if (w->hosts[i].is_noted) {
            census_add_tolerated(&w->census, w->hosts[i].name);
        }
    }
    if (w->tolerance.is_implicit && !w->tolerance.is_restoring) {
        return w->census.counts.pending == 0 ? FINISHED : READ_HOSTS;
    }
    enum tolerance_step step = tolerance_next_step(&w->tolerance, &w->census, w->host_count);
    if (step == TOLERANCE_FINISH) {
        return FINISHED;
    }
    return step == TOLERANCE_END_HOLD ? LOCK : READ_HOSTS;
}

static enum publisher_state end_hold(struct world *w)
{
    const struct census_hold *hold = &w->census.hold;
    int turn = atoi(hold->file);
    if (w->publisher == NOTE) {
        host_of(w, &hold->record)->is_noted = true;
        return RELEASE;
    }
    if (w->publisher == RELEASE) {
        w->turns[turn].state = REPORT_REFUSED;
        w->holds_ended++;
        w->lockers[turn] = UNLOCKED;
        return READ_HOSTS;
    }
    if (w->lockers[turn] != UNLOCKED) {
        return LOCK;
    }
    if (!census_hold_is_in(hold, &w->turns[turn])) {
        return READ_HOSTS;
    }
    w->lockers[turn] = PUBLISHER;
    return w->tolerance.is_implicit ? RELEASE : NOTE;
}

static void step_publisher(struct world *w)
{
    if (w->publisher == READ_HOSTS) {
        read_hosts(w);
        w->publisher = READ_TURNS;
    } else if (w->publisher == READ_TURNS) {
        read_turns(w);
        w->publisher = DECIDE;
    } else if (w->publisher == DECIDE) {
        w->publisher = decide(w);
    } else if (w->publisher != FINISHED) {
        w->publisher = end_hold(w);
    }
}

/* Simulates killing `zkfsctl publish` and running the same command again. The new version is still
 * published even if the first run had reached FINISHED, because no rollback has begun by then. */
static void restart_publisher(struct world *w)
{
    for (int i = 0; i < w->parallel; i++) {
        if (w->lockers[i] == PUBLISHER) {
            w->lockers[i] = UNLOCKED;
        }
    }
    w->publisher = READ_HOSTS;
}

/* ---- the runs -------------------------------------------------------------------------------- */

static void init_world(struct world *w, uint64_t seed)
{
    *w = (struct world){ .seed = seed, .version = new_version };
    prng_init(&w->random, seed);
    w->host_count = 1 + pick(w, HOSTS_MAX);
    w->parallel = 1 + pick(w, TURNS_MAX);
    w->tolerance.limit = pick(w, 4);
    for (int i = 0; i < TURNS_MAX; i++) {
        w->lockers[i] = UNLOCKED;
    }
    for (int i = 0; i < HOSTS_MAX; i++) {
        snprintf(w->hosts[i].name, sizeof(w->hosts[i].name), "h%d", i);
        w->hosts[i].turn = UNLOCKED;
        start_host(&w->hosts[i]);
    }
}

static void step_world(struct world *w)
{
    int actor = pick(w, w->host_count + 2);
    if (actor >= w->host_count) {
        step_publisher(w);
    } else if (w->hosts[actor].is_up) {
        step_host(w, &w->hosts[actor]);
    }
}

/* Randomly restarts the publisher, starts a host or crashes a host. A host that has run the new
 * version is more likely to crash, since a bad version can cause crashes. */
static void inject_fault(struct world *w, bool crashes_hosts)
{
    struct host *h = &w->hosts[pick(w, w->host_count)];
    if (pick(w, 60) == 0) {
        restart_publisher(w);
    } else if (!h->is_up && pick(w, 40) == 0) {
        start_host(h);
    } else if (crashes_hosts && pick(w, h->has_run ? 10 : 200) == 0) {
        crash_host(w, h);
    }
}

/* Runs the simulation with random faults for CHAOS_STEPS steps. Then starts all crashed hosts, lets
 * the publisher finish without further faults, and returns its verdict. */
static enum tolerance_verdict run_world(struct world *w, bool crashes_hosts)
{
    for (int i = 0; i < CHAOS_STEPS; i++) {
        inject_fault(w, crashes_hosts);
        step_world(w);
    }
    for (int i = 0; i < w->host_count; i++) {
        if (!w->hosts[i].is_up) {
            start_host(&w->hosts[i]);
        }
    }
    restart_publisher(w);
    for (int i = 0; w->publisher != FINISHED; i++) {
        CHECK(w, i < STEPS_MAX);
        step_world(w);
    }
    enum tolerance_verdict verdict = tolerance_judge(&w->tolerance, &w->census, w->host_count);
    census_fini(&w->census);
    return verdict;
}

/* Publishes a version without --tolerate, and runs until the publisher stops waiting. */
static void publish(struct world *w, const char *version, bool crashes_hosts)
{
    w->version = version;
    w->publisher = READ_HOSTS;
    for (int i = 0; w->publisher != FINISHED; i++) {
        struct host *h = &w->hosts[pick(w, w->host_count)];
        CHECK(w, i < STEPS_MAX);
        if (!h->is_up && pick(w, 40) == 0) {
            start_host(h);
        } else if (crashes_hosts && i < CHAOS_STEPS && pick(w, 200) == 0) {
            crash_host(w, h);
        }
        step_world(w);
    }
}

/* Publishes the new version to hosts that run the previous one, and then takes it back. */
static void publish_and_roll_back(struct world *w, bool crashes_hosts)
{
    w->tolerance = (struct tolerance){ .is_implicit = true };
    w->version = previous_version;
    for (int i = 0; i < w->host_count; i++) {
        w->hosts[i].loaded = previous_version;
        while (w->hosts[i].sm.state != FOLLOW_IDLE) {
            step_host(w, &w->hosts[i]);
        }
    }
    read_hosts(w);
    tolerance_note_previous(&w->tolerance, &w->census);
    publish(w, new_version, crashes_hosts);
    tolerance_begin_restore(&w->tolerance, &w->census);
    publish(w, previous_version, crashes_hosts);
    census_fini(&w->census);
    tolerance_fini(&w->tolerance);
}

static struct world world;

static void test_version_that_fails_everywhere_runs_on_at_most_parallel_plus_k_hosts(void **state)
{
    (void)state;
    struct world *w = &world;
    int runs_at_bound = 0;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        init_world(w, seed);
        for (int i = 0; i < w->host_count; i++) {
            w->hosts[i].fails = true;
        }
        CHECK(w, run_world(w, true) == TOLERANCE_REJECTED);
        int ran = 0;
        for (int i = 0; i < w->host_count; i++) {
            ran += w->hosts[i].has_run;
        }
        CHECK(w, ran <= w->parallel + w->tolerance.limit);
        runs_at_bound += w->tolerance.limit > 0 && ran == w->parallel + w->tolerance.limit;
    }
    assert_true(runs_at_bound > 0);
}

static void test_good_version_is_accepted_if_few_enough_hosts_are_sick(void **state)
{
    (void)state;
    struct world *w = &world;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        init_world(w, seed);
        int sick = pick(w, 4) % (w->host_count + 1);
        for (int i = 0; i < sick; i++) {
            w->hosts[i].fails = true;
            w->hosts[i].refuses = pick(w, 3) == 0;
        }
        bool is_tolerable = sick <= w->tolerance.limit && 2 * sick < w->host_count;
        CHECK(w, run_world(w, false) == (is_tolerable ? TOLERANCE_ACCEPTED : TOLERANCE_REJECTED));
        for (int i = sick; is_tolerable && i < w->host_count; i++) {
            CHECK(w, w->hosts[i].loaded == new_version);
        }
    }
}

/* A host can crash after it has installed a version but before it has recorded the result in
 * GROUP/turns. After its restart it reports "applied", but its unfinished record still makes the
 * other hosts skip the version. The publisher must notice that record. */
static void test_crashes_leave_no_hold_that_the_publisher_overlooks(void **state)
{
    (void)state;
    struct world *w = &world;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        init_world(w, seed);
        enum tolerance_verdict verdict = run_world(w, true);
        CHECK(w, verdict == TOLERANCE_ACCEPTED || verdict == TOLERANCE_REJECTED);
    }
}

static void test_rollback_reaches_every_healthy_host_before_the_publisher_ends(void **state)
{
    (void)state;
    struct world *w = &world;
    int holds_ended = 0;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        init_world(w, seed);
        for (int i = pick(w, 3); i >= 0; i--) {
            w->hosts[pick(w, w->host_count)].is_stuck = true;
        }
        publish_and_roll_back(w, false);
        for (int i = 0; i < w->host_count; i++) {
            CHECK(w, w->hosts[i].is_stuck || w->hosts[i].loaded == previous_version);
        }
        holds_ended += w->holds_ended;
    }
    assert_true(holds_ended > SEEDS / 10);
}

static void test_deadly_previous_version_costs_at_most_parallel_healthy_hosts(void **state)
{
    (void)state;
    struct world *w = &world;
    int runs_at_bound = 0;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        init_world(w, seed);
        w->is_previous_deadly = true;
        for (int i = 0; i < w->host_count; i++) {
            w->hosts[i].is_stuck = pick(w, 5) == 0;
            w->hosts[i].boots_slowly = pick(w, 4) == 0;
        }
        publish_and_roll_back(w, seed % 2 == 0);
        for (int i = 0; i < CHAOS_STEPS; i++) {
            step_world(w);
        }
        int lost = 0;
        for (int i = 0; i < w->host_count; i++) {
            lost += w->hosts[i].has_failed_previous && !w->hosts[i].has_failed_turn;
        }
        CHECK(w, lost <= w->parallel);
        runs_at_bound += w->holds_ended > 0 && lost == w->parallel;
    }
    assert_true(runs_at_bound > 0);
}

/* ---- single decisions ------------------------------------------------------------------------ */

/* Builds a census with one host for each character of `letters`. The character gives the host's
 * state: p (pending), i (installing), a (applied), r (refused), f (failed) or h (held). Each failed
 * host also gets a record of its failure in GROUP/turns. Two more characters stand for failed hosts
 * that hold nobody: l has failed last, so that its record says "refused", and c has no record,
 * because its file was changed locally. */
static struct census take_census(const char *letters)
{
    static const char known[] = "..piarfh";
    struct census c;
    census_init(&c, new_version);
    for (int pass = 0; pass < 2; pass++) {
        for (int i = 0; letters[i]; i++) {
            const char *at = strchr(known, letters[i]);
            struct report r = { .state = at ? (enum report_state)(at - known) : REPORT_FAILED };
            strcpy(r.version, new_version);
            snprintf(r.host, sizeof(r.host), "h%d", i);
            if (pass == 0) {
                census_add_host(&c, r.host, &r);
            } else if (r.state == REPORT_FAILED && letters[i] != 'c') {
                r.state = letters[i] == 'l' ? REPORT_REFUSED : REPORT_FAILED;
                census_add_turn(&c, "1", &r);
            }
        }
    }
    return c;
}

static void test_decisions_about_a_new_value(void **state)
{
    (void)state;
    static const struct {
        const char *hosts;
        int limit, hosts_min;
        enum tolerance_step step;
        enum tolerance_verdict at_timeout;
    } cases[] = {
        { "aaaf", 1, 0, TOLERANCE_END_HOLD, TOLERANCE_TIMED_OUT },
        { "aaar", 1, 0, TOLERANCE_FINISH, TOLERANCE_ACCEPTED },
        { "aafih", 2, 0, TOLERANCE_END_HOLD, TOLERANCE_TIMED_OUT },
        { "aafih", 1, 0, TOLERANCE_WAIT, TOLERANCE_TIMED_OUT },
        { "aaarr", 1, 0, TOLERANCE_FINISH, TOLERANCE_REJECTED },
        { "aarr", 9, 0, TOLERANCE_FINISH, TOLERANCE_REJECTED },
        { "aapp", 9, 0, TOLERANCE_WAIT, TOLERANCE_TIMED_OUT }, /* half of the hosts are too few */
        { "afffpp", 9, 0, TOLERANCE_FINISH, TOLERANCE_REJECTED },
        { "rpppp", 2, 0, TOLERANCE_WAIT, TOLERANCE_REJECTED },
        { "aaapp", 2, 0, TOLERANCE_WAIT, TOLERANCE_ACCEPTED },
        { "aaapp", 1, 0, TOLERANCE_WAIT, TOLERANCE_TIMED_OUT },
        { "aaa", 2, 4, TOLERANCE_WAIT, TOLERANCE_TIMED_OUT },
        { "", 2, 0, TOLERANCE_FINISH, TOLERANCE_UNKNOWN },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct tolerance t = { .limit = cases[i].limit };
        struct census c = take_census(cases[i].hosts);
        assert_int_equal(tolerance_next_step(&t, &c, cases[i].hosts_min), cases[i].step);
        assert_int_equal(tolerance_judge(&t, &c, cases[i].hosts_min), cases[i].at_timeout);
        census_fini(&c);
    }
}

static void test_decisions_during_a_rollback(void **state)
{
    (void)state;
    static const struct {
        const char *rejected, *restored;
        enum tolerance_step step;
    } cases[] = {
        { "ffaaa", "ffhhh", TOLERANCE_END_HOLD }, { "ffaaa", "fffhh", TOLERANCE_END_HOLD },
        { "ffaaa", "ffffh", TOLERANCE_FINISH },   { "ffhhh", "fhhhh", TOLERANCE_FINISH },
        { "ffhhh", "fhhha", TOLERANCE_END_HOLD }, { "fi", "fh", TOLERANCE_END_HOLD },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct tolerance t = { .limit = 1 };
        struct census c = take_census(cases[i].rejected);
        tolerance_begin_restore(&t, &c);
        c = take_census(cases[i].restored);
        assert_int_equal(tolerance_next_step(&t, &c, 0), cases[i].step);
        census_fini(&c);
        tolerance_fini(&t);
    }
}

static void test_decisions_during_a_rollback_without_tolerate(void **state)
{
    (void)state;
    static const struct {
        const char *previous, *rejected, *restored;
        enum tolerance_step step;
    } cases[] = {
        { "aaa", "faa", "fhh", TOLERANCE_END_HOLD },
        { "faa", "faa", "fhh", TOLERANCE_END_HOLD }, /* the host was stuck before */
        { "aap", "laa", "fhh", TOLERANCE_END_HOLD },
        { "aaa", "faa", "fih", TOLERANCE_WAIT },
        { "aaa", "faa", "chh", TOLERANCE_WAIT },   /* the hold has just ended */
        { "aaa", "faa", "hfh", TOLERANCE_FINISH }, /* another host has failed */
        { "aaa", "caa", "fhh", TOLERANCE_FINISH },
        { "aaa", "raa", "fhh", TOLERANCE_FINISH },
        { "aaa", "fhh", "fha", TOLERANCE_FINISH }, /* there is nothing to undo */
        /* In the rest, the hosts had not applied the previous value. */
        { "fha", "faa", "fhh", TOLERANCE_FINISH },
        { "fpa", "faa", "fhh", TOLERANCE_FINISH },
        { "ccc", "faa", "fhh", TOLERANCE_FINISH },
        { "", "faa", "fhh", TOLERANCE_FINISH },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct tolerance t = { .is_implicit = true };
        struct census c = take_census(cases[i].previous);
        tolerance_note_previous(&t, &c);
        census_fini(&c);
        c = take_census(cases[i].rejected);
        tolerance_begin_restore(&t, &c);
        c = take_census(cases[i].restored);
        assert_int_equal(tolerance_next_step(&t, &c, 0), cases[i].step);
        t.is_denied = true;
        assert_int_equal(tolerance_next_step(&t, &c, 0),
                         c.counts.pending > 0 ? TOLERANCE_WAIT : TOLERANCE_FINISH);
        census_fini(&c);
        tolerance_fini(&t);
    }
}

static void test_version_is_rejected_only_if_no_host_has_applied_it(void **state)
{
    static const struct {
        enum report_state first, second;
        enum census_verdict verdict;
    } cases[] = {
        { REPORT_APPLIED, REPORT_APPLIED, CENSUS_APPLIED },
        { REPORT_APPLIED, REPORT_PENDING, CENSUS_OPEN },
        { REPORT_APPLIED, REPORT_HELD, CENSUS_OPEN },
        { REPORT_FAILED, REPORT_PENDING, CENSUS_OPEN }, /* its file was changed locally */
        { REPORT_REFUSED, REPORT_PENDING, CENSUS_REJECTED },
        { REPORT_FAILED, REPORT_HELD, CENSUS_REJECTED },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct census c;
        census_init(&c, "v");
        census_add_host(&c, "a", &(struct report){ .state = cases[i].first, .version = "v" });
        census_add_host(&c, "b", &(struct report){ .state = cases[i].second, .version = "v" });
        assert_int_equal(census_judge(&c), cases[i].verdict);
        census_fini(&c);
    }
}

static void test_absent_hosts_that_lack_the_version_count_against_the_limit(void **state)
{
    static const struct {
        const char *running;
        int missed, current, limit;
        bool is_covered;
    } cases[] = {
        { "aa", 1, 0, 1, true }, { "aa", 1, 0, 0, false },  { "aa", 2, 0, 9, false },
        { "aa", 2, 1, 2, true }, { "aaaf", 1, 0, 2, true }, { "aaaf", 1, 0, 1, false },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct tolerance t = { .limit = cases[i].limit };
        struct census c = take_census(cases[i].running);
        enum tolerance_verdict verdict = tolerance_judge(&t, &c, 0);
        for (int n = 0; n < cases[i].missed + cases[i].current; n++) {
            census_add_absent(&c, "absent", n < cases[i].missed, "");
        }
        assert_int_equal(c.counts.missed, cases[i].missed);
        assert_int_equal(tolerance_judge(&t, &c, 0), verdict);
        assert_int_equal(tolerance_covers_missed(&t, &c), cases[i].is_covered);
        census_fini(&c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_version_is_rejected_only_if_no_host_has_applied_it),
        cmocka_unit_test(test_version_that_fails_everywhere_runs_on_at_most_parallel_plus_k_hosts),
        cmocka_unit_test(test_good_version_is_accepted_if_few_enough_hosts_are_sick),
        cmocka_unit_test(test_crashes_leave_no_hold_that_the_publisher_overlooks),
        cmocka_unit_test(test_rollback_reaches_every_healthy_host_before_the_publisher_ends),
        cmocka_unit_test(test_deadly_previous_version_costs_at_most_parallel_healthy_hosts),
        cmocka_unit_test(test_decisions_about_a_new_value),
        cmocka_unit_test(test_decisions_during_a_rollback),
        cmocka_unit_test(test_decisions_during_a_rollback_without_tolerate),
        cmocka_unit_test(test_absent_hosts_that_lack_the_version_count_against_the_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
