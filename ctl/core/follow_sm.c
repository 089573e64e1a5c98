/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/core/follow_sm.h"

#include <stdio.h>

#include "common/assert.h"

/* A placeholder in the transition table, and not a real state. follow_step replaces it with the
 * state that outcomes[] gives for the current outcome. */
#define FOLLOW_RESUME (FOLLOW_DONE + 1)

/* How a transition changes follow.turn, the status that the host has yet to write to its turn
 * file. */
enum turn_change {
    TURN_KEEP,
    /* Sets the status to "pending". The write of "running" that follows may be applied even if it
     * fails, and must then be overwritten. */
    TURN_OPEN,
    TURN_OUTCOME, /* sets the status to the outcome of the install */
    /* Changes "failed" to "refused", which does not block the version for other followers. */
    TURN_NO_HOLD,
    TURN_CLOSE,
};

struct transition {
    enum follow_state next;      /* 0 if the event cannot occur in this state */
    enum follow_outcome outcome; /* 0 if the outcome does not change */
    enum turn_change turn;
};

/* clang-format off */
#define ON_ERROR [FOLLOW_ON_ERROR] = { FOLLOW_REPORT_ERROR }
#define ON_STOP  [FOLLOW_ON_STOP]  = { FOLLOW_REPORT }
#define ON_READ_FAILURE \
    ON_ERROR, [FOLLOW_ON_UNREADABLE] = { FOLLOW_REPORT_ERROR, FOLLOW_PENDING }
#define ON_NO_CANDIDATE \
    [FOLLOW_ON_SAME]       = { FOLLOW_RESUME, FOLLOW_APPLIED }, \
    [FOLLOW_ON_UNVERIFIED] = { FOLLOW_RESUME, FOLLOW_FAILED }, \
    [FOLLOW_ON_REJECTED]   = { FOLLOW_RESUME, FOLLOW_REFUSED }, \
    [FOLLOW_ON_UNWRITABLE] = { FOLLOW_REPORT_ERROR, FOLLOW_UNWRITABLE }, \
    [FOLLOW_ON_ERROR]      = { FOLLOW_REPORT_ERROR, FOLLOW_PENDING }
#define ON_WAKE_UP \
    [FOLLOW_ON_OK]     = { FOLLOW_RECORD }, \
    [FOLLOW_ON_HANGUP] = { FOLLOW_RECORD, FOLLOW_PENDING }, \
    [FOLLOW_ON_STOP]   = { FOLLOW_DONE }

static const struct transition transitions[FOLLOW_DONE][FOLLOW_EVENT_COUNT] = {
    [FOLLOW_RECOVER] = {
        [FOLLOW_ON_OK]         = { FOLLOW_RECORD },
        [FOLLOW_ON_ERROR]      = { FOLLOW_DONE } },
    [FOLLOW_RECORD] = {
        [FOLLOW_ON_OK]         = { FOLLOW_JOIN, 0, TURN_CLOSE },
        [FOLLOW_ON_ERROR]      = { FOLLOW_BACK_OFF } },
    [FOLLOW_JOIN] = {
        [FOLLOW_ON_OK]         = { FOLLOW_READ },
        [FOLLOW_ON_ERROR]      = { FOLLOW_BACK_OFF } },
    [FOLLOW_READ] = {
        [FOLLOW_ON_NEW]        = { FOLLOW_PREPARE, FOLLOW_PENDING },
        [FOLLOW_ON_SAME]       = { FOLLOW_RESUME },
        ON_READ_FAILURE },
    [FOLLOW_PREPARE] = {
        [FOLLOW_ON_OK]         = { FOLLOW_TAKE_TURN, FOLLOW_PENDING },
        ON_NO_CANDIDATE, ON_STOP },
    [FOLLOW_TAKE_TURN] = {
        [FOLLOW_ON_OK]         = { FOLLOW_READ_IN_TURN },
        [FOLLOW_ON_ALONE]      = { FOLLOW_CONFIRM },
        ON_ERROR, ON_STOP },
    [FOLLOW_CONFIRM] = {
        [FOLLOW_ON_OK]         = { FOLLOW_INSTALL, FOLLOW_RUNNING },
        ON_ERROR },
    [FOLLOW_READ_IN_TURN] = {
        [FOLLOW_ON_NEW]        = { FOLLOW_PREPARE_IN_TURN, FOLLOW_PENDING },
        [FOLLOW_ON_SAME]       = { FOLLOW_CHECK_TURNS },
        ON_READ_FAILURE },
    [FOLLOW_PREPARE_IN_TURN] = {
        [FOLLOW_ON_OK]         = { FOLLOW_CHECK_TURNS },
        ON_NO_CANDIDATE, ON_STOP },
    [FOLLOW_CHECK_TURNS] = {
        [FOLLOW_ON_OK]         = { FOLLOW_ANNOUNCE, FOLLOW_RUNNING },
        [FOLLOW_ON_HELD]       = { FOLLOW_FIND_OUTDATED, FOLLOW_HELD },
        [FOLLOW_ON_REJECTED]   = { FOLLOW_FIND_OUTDATED, FOLLOW_FAILED },
        ON_ERROR, ON_STOP },
    /* A host whose version is blocked checks again without taking the group's lock. Taking the lock
     * would wake the other blocked hosts, which would do the same, without end. */
    [FOLLOW_REVIEW_HOLD] = {
        [FOLLOW_ON_SAME]       = { FOLLOW_FIND_OUTDATED },
        [FOLLOW_ON_NONE]       = { FOLLOW_PREPARE, FOLLOW_PENDING },
        ON_ERROR },
    [FOLLOW_ANNOUNCE] = {
        [FOLLOW_ON_OK]         = { FOLLOW_BEGIN_TURN, 0, TURN_OPEN },
        [FOLLOW_ON_ERROR]      = { FOLLOW_REPORT_ERROR, FOLLOW_PENDING } },
    [FOLLOW_BEGIN_TURN] = {
        [FOLLOW_ON_OK]         = { FOLLOW_INSTALL },
        [FOLLOW_ON_ERROR]      = { FOLLOW_REPORT_ERROR, FOLLOW_PENDING } },
    [FOLLOW_INSTALL] = {
        [FOLLOW_ON_OK]         = { FOLLOW_END_TURN, FOLLOW_APPLIED, TURN_OUTCOME },
        [FOLLOW_ON_REJECTED]   = { FOLLOW_SURVEY, FOLLOW_FAILED, TURN_OUTCOME },
        [FOLLOW_ON_UNWRITABLE] = { FOLLOW_ABORT_TURN, FOLLOW_UNWRITABLE, TURN_OUTCOME } },
    [FOLLOW_SURVEY] = {
        [FOLLOW_ON_OK]         = { FOLLOW_END_TURN, 0, TURN_NO_HOLD },
        [FOLLOW_ON_NONE]       = { FOLLOW_END_TURN } },
    [FOLLOW_END_TURN] = {
        [FOLLOW_ON_OK]         = { FOLLOW_RESUME, 0, TURN_CLOSE },
        ON_ERROR },
    [FOLLOW_ABORT_TURN] = {
        [FOLLOW_ON_OK]         = { FOLLOW_REPORT_ERROR, 0, TURN_CLOSE },
        ON_ERROR },
    [FOLLOW_INSPECT] = {
        [FOLLOW_ON_SAME]       = { FOLLOW_FIND_OUTDATED },
        [FOLLOW_ON_CHANGED]    = { FOLLOW_FIND_OUTDATED, FOLLOW_CHANGED } },
    /* The service may have loaded the locally changed file, so it needs a reload once the file has
     * been repaired. */
    [FOLLOW_INSPECT_CHANGED] = {
        [FOLLOW_ON_SAME]       = { FOLLOW_PREPARE, FOLLOW_PENDING },
        [FOLLOW_ON_CHANGED]    = { FOLLOW_FIND_OUTDATED, FOLLOW_CHANGED } },
    [FOLLOW_FIND_OUTDATED] = {
        [FOLLOW_ON_OK]         = { FOLLOW_READ_TO_ERASE },
        [FOLLOW_ON_NONE]       = { FOLLOW_REPORT },
        ON_ERROR, ON_STOP },
    /* Reading the source cancels the watches that earlier states have set. Both results therefore
     * lead through those states again. */
    [FOLLOW_READ_TO_ERASE] = {
        [FOLLOW_ON_NEW]        = { FOLLOW_PREPARE, FOLLOW_PENDING },
        [FOLLOW_ON_SAME]       = { FOLLOW_ERASE },
        ON_READ_FAILURE },
    [FOLLOW_ERASE] = {
        [FOLLOW_ON_OK]         = { FOLLOW_RESUME },
        ON_ERROR },
    [FOLLOW_REPORT] = {
        [FOLLOW_ON_OK]         = { FOLLOW_IDLE },
        [FOLLOW_ON_ERROR]      = { FOLLOW_BACK_OFF } },
    [FOLLOW_REPORT_ERROR] = {
        [FOLLOW_ON_OK]         = { FOLLOW_BACK_OFF },
        [FOLLOW_ON_ERROR]      = { FOLLOW_BACK_OFF } },
    [FOLLOW_IDLE] = { ON_WAKE_UP },
    [FOLLOW_BACK_OFF] = { ON_WAKE_UP },
};

static const struct {
    enum report_state reported;
    enum follow_state resumed; /* the state that replaces FOLLOW_RESUME for this outcome */
    enum follow_verdict verdict;
} outcomes[] = {
    [FOLLOW_PENDING]    = { REPORT_PENDING, FOLLOW_PREPARE,         FOLLOW_VERDICT_NONE },
    [FOLLOW_RUNNING]    = { REPORT_RUNNING, 0,                      FOLLOW_VERDICT_NONE },
    [FOLLOW_APPLIED]    = { REPORT_APPLIED, FOLLOW_INSPECT,         FOLLOW_VERDICT_INSTALLED },
    [FOLLOW_CHANGED]    = { REPORT_FAILED,  FOLLOW_INSPECT_CHANGED, FOLLOW_VERDICT_INSTALLED },
    [FOLLOW_REFUSED]    = { REPORT_REFUSED, FOLLOW_FIND_OUTDATED,   FOLLOW_VERDICT_REJECTED },
    [FOLLOW_UNWRITABLE] = { REPORT_REFUSED, FOLLOW_PREPARE,         FOLLOW_VERDICT_NONE },
    [FOLLOW_FAILED]     = { REPORT_FAILED,  FOLLOW_FIND_OUTDATED,   FOLLOW_VERDICT_REJECTED },
    [FOLLOW_HELD]       = { REPORT_HELD,    FOLLOW_REVIEW_HOLD,     FOLLOW_VERDICT_REJECTED },
};
/* clang-format on */

void follow_init(struct follow *f, const char *host)
{
    *f = (struct follow){ .state = FOLLOW_RECOVER,
                          .outcome = FOLLOW_PENDING,
                          .report.state = REPORT_PENDING };
    snprintf(f->report.host, sizeof(f->report.host), "%s", host);
}

bool follow_accepts(const struct follow *f, enum follow_event event)
{
    return f->state != FOLLOW_DONE && transitions[f->state][event].next != 0;
}

enum follow_verdict follow_verdict(const struct follow *f)
{
    return outcomes[f->outcome].verdict;
}

bool follow_owes_outcome(const struct follow *f)
{
    return f->turn.state != REPORT_NONE;
}

static void change_turn(struct follow *f, enum turn_change change)
{
    bool is_open = follow_owes_outcome(f);
    if (change == TURN_OPEN) {
        zk_assert(!is_open);
        f->turn = f->report;
        f->turn.state = REPORT_PENDING;
    } else if (change == TURN_OUTCOME && is_open) {
        f->turn = f->report;
    } else if (change == TURN_NO_HOLD) {
        zk_assert(f->turn.state == REPORT_FAILED);
        f->turn.state = REPORT_REFUSED;
    } else if (change == TURN_CLOSE) {
        f->turn.state = REPORT_NONE;
    }
}

void follow_step(struct follow *f, enum follow_event event, const char *detail)
{
    zk_assert(follow_accepts(f, event));
    const struct transition *t = &transitions[f->state][event];
    if (event == FOLLOW_ON_NEW) {
        snprintf(f->report.version, sizeof(f->report.version), "%s", detail);
        detail = NULL;
    }
    if (t->outcome != 0) {
        f->outcome = t->outcome;
        report_set(&f->report, outcomes[t->outcome].reported, "%s", detail ? detail : "");
    }
    change_turn(f, t->turn);
    f->state = t->next == FOLLOW_RESUME ? outcomes[f->outcome].resumed : t->next;
    zk_assert(f->state != 0);
    zk_assert(f->state != FOLLOW_IDLE || f->turn.state == REPORT_NONE);
}
