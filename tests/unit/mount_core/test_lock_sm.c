/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Locks on two mounts and one queue, as many stories as there are seeds: requests, answers and watches wait in their order,
 * and connections and sessions are lost in between. Never do two have the lock who may not, whoever asks is answered once,
 * and nothing stays in the queue.
 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

#include "common/prng.h"
#include "fusefs/core/lock/lock_sm.h"

enum { SEEDS = 1000, STEPS = 400, MOUNTS = 2, PLAYERS = 6, ENTRIES_MAX = 64, MAIL_MAX = 512 };

struct entry {
    char name[LOCK_NAME_SIZE];
    int64_t session_id;
    int64_t czxid;
};

struct listing {
    char names[ENTRIES_MAX][LOCK_NAME_SIZE];
    size_t count;
};

/* A request on its way to the ensemble, or an answer or a watch on its way back. */
struct mail {
    struct lock_event ev;
    int player; /* -1: a watch, for all */
    char name[LOCK_NAME_SIZE];
    struct listing listing;
};

struct queue {
    struct mail mails[MAIL_MAX];
    size_t first, end;
};

/* A process, and the lock that it wants or has. */
struct player {
    struct lock_sm lock;
    int mount;
    bool is_there;   /* the lock is not over */
    bool asks;       /* and has not been answered */
    bool has_it;     /* it believes so */
    bool is_leaving; /* it has been told to leave, or has given it back */
    bool is_gone;    /* nobody hears an answer */
    bool is_granted; /* the kernel is being told of what was before */
};

static struct prng rng;
static struct entry entries[ENTRIES_MAX];
static size_t entry_count;
static int64_t zxid, next_session, session_ids[MOUNTS];
static int32_t next_number;
static struct queue sent[MOUNTS], answers[MOUNTS];
static bool watches[MOUNTS][ENTRIES_MAX]; /* by the entry's czxid */
static struct player players[PLAYERS];
static uint64_t seed;

#define CLAIM(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fail_msg("seed %llu: %s", (unsigned long long)seed, #condition);                       \
        }                                                                                          \
    } while (0)

static bool one_in(uint64_t n)
{
    return prng_below(&rng, n) == 0;
}

static struct mail *post(struct queue *q, int player, enum lock_action action)
{
    struct mail *m = &q->mails[q->end++ % MAIL_MAX];
    CLAIM(q->end - q->first < MAIL_MAX);
    memset(m, 0, offsetof(struct mail, listing));
    m->player = player;
    m->ev.type = LOCK_ON_ANSWER;
    m->ev.action = action;
    return m;
}

/* ---- the ensemble ---------------------------------------------------------------------------------------------------- */

static struct entry *find(const char *name)
{
    for (size_t i = 0; i < entry_count; i++) {
        if (strcmp(entries[i].name, name) == 0) {
            return &entries[i];
        }
    }
    return NULL;
}

static void remove_entry(struct entry *e)
{
    for (int mount = 0; mount < MOUNTS; mount++) {
        if (watches[mount][e->czxid % ENTRIES_MAX]) {
            struct mail *m = post(&answers[mount], -1, LOCK_ACTION_NONE);
            m->ev.type = LOCK_ON_CHANGED;
            memcpy(m->name, e->name, sizeof(m->name));
        }
        watches[mount][e->czxid % ENTRIES_MAX] = false;
    }
    *e = entries[--entry_count];
}

static void add_entry(const char *name, int64_t session_id)
{
    struct entry *e = &entries[entry_count++];
    CLAIM(entry_count < ENTRIES_MAX);
    snprintf(e->name, sizeof(e->name), "%s", name);
    e->session_id = session_id;
    e->czxid = ++zxid;
}

static void create(const struct lock_sm *l, int64_t session_id, struct listing *made)
{
    for (enum lock_form form = 0; form < LOCK_FORM_COUNT; form++) {
        made->names[form][0] = '\0';
        if (lock_sm_uses(l, l->mode, form)) {
            char prefix[LOCK_NAME_SIZE];
            lock_name_prefix(form, l->mode, l->guid, prefix);
            snprintf(made->names[form], LOCK_NAME_SIZE, "%.50s%010d", prefix, next_number++);
            add_entry(made->names[form], session_id);
        }
    }
}

/* All or none. */
static int delete_entries(const struct lock_sm *l)
{
    for (int i = 0; i < LOCK_FORM_COUNT; i++) {
        if (l->names[i] && !find(l->names[i])) {
            return ZNONODE;
        }
    }
    for (int i = 0; i < LOCK_FORM_COUNT; i++) {
        if (l->names[i]) {
            remove_entry(find(l->names[i]));
        }
    }
    return ZOK;
}

static int make_shared(const struct lock_sm *l, int64_t session_id)
{
    char shared[LOCK_FORM_COUNT][LOCK_NAME_SIZE];
    lock_sm_name_shared(l, shared);
    int rc = delete_entries(l);
    for (int i = 0; i < LOCK_FORM_COUNT && rc == ZOK; i++) {
        if (shared[i][0]) {
            add_entry(shared[i], session_id);
        }
    }
    return rc;
}

/* Leaves a watch. */
static void background_stat(int mount, struct mail *m)
{
    const struct entry *e = find(m->name);
    m->ev.rc = e ? ZOK : ZNONODE;
    if (e) {
        m->ev.owner = e->session_id;
        m->ev.czxid = e->czxid;
        watches[mount][e->czxid % ENTRIES_MAX] = true;
    }
}

static void list(struct mail *m)
{
    m->listing.count = entry_count;
    for (size_t i = 0; i < entry_count; i++) {
        memcpy(m->listing.names[i], entries[i].name, LOCK_NAME_SIZE);
    }
}

static void carry_out(int mount, struct mail *m)
{
    const struct lock_sm *l = &players[m->player].lock;
    switch (m->ev.action) {
    case LOCK_ACTION_CREATE:
        create(l, session_ids[mount], &m->listing);
        break;
    case LOCK_ACTION_LESS:
        m->ev.rc = make_shared(l, session_ids[mount]);
        break;
    case LOCK_ACTION_DELETE:
        m->ev.rc = delete_entries(l);
        break;
    case LOCK_ACTION_WATCH:
    case LOCK_ACTION_CHECK:
        background_stat(mount, m);
        break;
    case LOCK_ACTION_LOOK:
    case LOCK_ACTION_LESS_LOOK:
    case LOCK_ACTION_SWEEP:
        list(m);
        break;
    default: /* the queue is there, and so is what was written */
        break;
    }
}

/* ---- the mounts ------------------------------------------------------------------------------------------------------ */

/* Who asks for less does not count on more any longer. */
static bool is_exclusive(const struct player *p)
{
    return p->lock.mode == LOCK_EXCLUSIVE && p->lock.pending != LOCK_PENDING_LESS;
}

static void have(struct player *p)
{
    p->has_it = true;
    for (int i = 0; i < PLAYERS; i++) {
        const struct player *other = &players[i];
        bool excludes = is_exclusive(other) || is_exclusive(p);
        CLAIM(other == p || !other->has_it || !excludes);
    }
}

static void step(struct player *p, struct lock_event *ev)
{
    struct lock_actions actions;
    ev->session_id = ev->type == LOCK_ON_SESSION ? ev->session_id : session_ids[p->mount];
    enum lock_pending pending = p->lock.pending;
    lock_step(&p->lock, ev, &actions);
    if (actions.is_lost) {
        p->has_it = false;
    }
    p->is_granted = p->is_granted || actions.is_held;
    if (actions.answers && !p->is_gone) {
        CLAIM(p->asks);
        p->asks = false;
        if (pending == LOCK_PENDING_LOCK && actions.err == 0) {
            have(p);
        }
    }
    for (size_t i = 0; i < actions.extra_count; i++) {
        if (find(actions.extra[i])) {
            remove_entry(find(actions.extra[i]));
        }
    }
    if (actions.request != LOCK_ACTION_NONE) {
        struct mail *m = post(&sent[p->mount], (int)(p - players), actions.request);
        memcpy(m->name, actions.name, sizeof(m->name));
    }
    if (p->lock.phase == LOCK_OVER && p->lock.calls == 0) {
        CLAIM(!p->asks && !p->has_it);
        p->is_there = false;
        lock_sm_free(&p->lock);
    }
}

static void step_simply(struct player *p, enum lock_event_type type, int64_t session_id)
{
    struct lock_event ev = { .type = type, .session_id = session_id };
    if (p->is_there) {
        step(p, &ev);
    }
}

static void receive(int mount)
{
    struct queue *q = &answers[mount];
    const char *names[ENTRIES_MAX];
    if (q->first == q->end) {
        return;
    }
    struct mail m = q->mails[q->first++ % MAIL_MAX];
    bool is_create = m.ev.action == LOCK_ACTION_CREATE;
    for (size_t i = 0; i < ENTRIES_MAX; i++) {
        names[i] =
            is_create && i < LOCK_FORM_COUNT && !m.listing.names[i][0] ? NULL : m.listing.names[i];
    }
    m.ev.names = names;
    m.ev.count = m.listing.count;
    m.ev.name = m.name;
    m.ev.err = m.ev.rc == ZOK ? 0 : EIO;
    if (m.player >= 0) {
        const char *mine = players[m.player].lock.guid;
        m.ev.mine = &mine;
        m.ev.mine_count = 1;
        step(&players[m.player], &m.ev);
        return;
    }
    for (int i = 0; i < PLAYERS; i++) {
        struct lock_event ev = m.ev;
        if (players[i].is_there && players[i].mount == mount) {
            step(&players[i], &ev);
        }
    }
}

static void serve(int mount)
{
    struct queue *q = &sent[mount];
    if (q->first == q->end) {
        return;
    }
    struct mail m = q->mails[q->first++ % MAIL_MAX];
    carry_out(mount, &m); /* watches that it fires come first */
    *post(&answers[mount], m.player, m.ev.action) = m;
}

static bool is_read(enum lock_action action)
{
    return action == LOCK_ACTION_LOOK || action == LOCK_ACTION_WATCH ||
           action == LOCK_ACTION_CHECK || action == LOCK_ACTION_LESS_LOOK ||
           action == LOCK_ACTION_SWEEP;
}

/* Changes may have been carried out, and are answered with that; what only reads is sent again. */
static void break_connection(int mount)
{
    struct queue lost = sent[mount];
    struct queue back = answers[mount];
    for (size_t executed = prng_below(&rng, lost.end - lost.first + 1); executed > 0; executed--) {
        struct mail m = lost.mails[lost.first++ % MAIL_MAX];
        if (!is_read(m.ev.action)) {
            carry_out(mount, &m);
        }
        back.mails[back.end++ % MAIL_MAX] = m;
    }
    sent[mount].first = sent[mount].end = answers[mount].first = answers[mount].end = 0;
    memset(watches[mount], 0, sizeof(watches[mount]));
    for (int of = 0; of < 2; of++) {
        struct queue *q = of ? &lost : &back;
        for (; q->first < q->end; q->first++) {
            const struct mail *m = &q->mails[q->first % MAIL_MAX];
            if (m->player >= 0 && is_read(m->ev.action)) {
                memcpy(post(&sent[mount], m->player, m->ev.action)->name, m->name, sizeof(m->name));
            } else if (m->player >= 0) {
                post(&answers[mount], m->player, m->ev.action)->ev.rc = ZCONNECTIONLOSS;
            }
        }
    }
}

static void reconnect(int mount)
{
    break_connection(mount);
    for (int i = 0; i < PLAYERS; i++) {
        if (players[i].mount == mount) {
            step_simply(&players[i], LOCK_ON_UNWATCHED, 0);
        }
    }
}

static void end_session(int mount)
{
    break_connection(mount);
    for (size_t i = entry_count; i-- > 0;) {
        if (entries[i].session_id == session_ids[mount]) {
            remove_entry(&entries[i]);
        }
    }
    session_ids[mount] = ++next_session;
    for (int i = 0; i < PLAYERS; i++) {
        if (players[i].mount == mount) {
            step_simply(&players[i], LOCK_ON_SESSION, 0);
            step_simply(&players[i], LOCK_ON_SESSION, session_ids[mount]);
        }
    }
}

/* ---- the processes --------------------------------------------------------------------------------------------------- */

static void pending(struct player *p)
{
    uint8_t random[16];
    memset(&p->lock, 0, sizeof(p->lock));
    for (size_t i = 0; i < sizeof(random); i++) {
        random[i] = (uint8_t)prng_below(&rng, 256);
    }
    lock_name_guid(random, p->lock.guid);
    p->lock.mode = one_in(2) ? LOCK_SHARED : LOCK_EXCLUSIVE;
    p->lock.blocks = !one_in(4);
    p->lock.is_dir = seed % 2;
    p->is_there = p->asks = true;
    p->has_it = p->is_leaving = p->is_gone = p->is_granted = false;
    step_simply(p, LOCK_ON_ASKED, 0);
}

static void give_back(struct player *p)
{
    bool is_settled = lock_sm_is_granted(&p->lock) && p->lock.pending == LOCK_PENDING_NOTHING;
    p->is_leaving = true;
    p->has_it = false;
    if (is_settled && one_in(2)) {
        p->asks = true;
        step_simply(p, LOCK_ON_UNLOCK, 0);
        return;
    }
    p->is_gone = true; /* or was told EINTR */
    p->asks = false;
    step_simply(p, LOCK_ON_LEAVE, 0);
    CLAIM(!is_settled ||
          p->lock.phase == LOCK_LEAVING); /* the next lock of the file does not meet its entries */
}

static void grant(struct player *p)
{
    if (p->is_there && p->is_granted) {
        p->is_granted = false;
        step_simply(p, LOCK_ON_GRANTED, 0);
    }
}

static void act(struct player *p)
{
    if (!p->is_there) {
        pending(p);
    } else if (p->has_it && !p->is_leaving && p->lock.mode == LOCK_EXCLUSIVE &&
               lock_sm_is_granted(&p->lock) && p->lock.pending == LOCK_PENDING_NOTHING &&
               one_in(3)) {
        p->asks = true;
        step_simply(p, LOCK_ON_LESS, 0);
    } else if (!p->is_leaving && p->lock.pending != LOCK_PENDING_LESS &&
               (p->has_it || one_in(10))) {
        give_back(p);
    }
}

static void tell_story(void)
{
    prng_init(&rng, seed);
    memset(players, 0, sizeof(players));
    memset(sent, 0, sizeof(sent));
    memset(answers, 0, sizeof(answers));
    memset(watches, 0, sizeof(watches));
    entry_count = 0;
    for (int mount = 0; mount < MOUNTS; mount++) {
        session_ids[mount] = ++next_session;
    }
    for (int i = 0; i < PLAYERS; i++) {
        players[i].mount = i % MOUNTS;
    }
    for (int i = 0; i < STEPS; i++) {
        int mount = (int)prng_below(&rng, MOUNTS);
        struct player *p = &players[prng_below(&rng, PLAYERS)];
        switch (prng_below(&rng, 8)) {
        case 0:
            act(p);
            break;
        case 1:
            grant(p);
            break;
        case 2:
            if (one_in(10)) {
                reconnect(mount);
            } else if (one_in(10)) {
                end_session(mount);
            }
            break;
        case 3:
        case 4:
            serve(mount);
            break;
        default:
            receive(mount);
        }
    }
}

/* Who has the lock gives it back, and who waits for it gets it. */
static void end_story(void)
{
    for (int round = 0; round < 2000; round++) {
        for (int mount = 0; mount < MOUNTS; mount++) {
            serve(mount);
            receive(mount);
        }
        for (int i = 0; i < PLAYERS; i++) {
            struct player *p = &players[i];
            grant(p);
            if (p->is_there && !p->is_leaving && (p->has_it || !p->asks)) {
                give_back(p);
            }
        }
    }
    for (int i = 0; i < PLAYERS; i++) {
        CLAIM(!players[i].is_there);
    }
    CLAIM(entry_count == 0);
}

static void test_stories(void **state)
{
    (void)state;
    for (seed = 1; seed <= SEEDS; seed++) {
        tell_story();
        end_story();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_stories) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
