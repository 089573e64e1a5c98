/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "fusefs/core/tree/cover.h"

enum { EVENTS_MAX = 5 };

/* A story: what happens in turn, how it ends, and what is to be done at its end. */
struct story {
    const char *what;
    enum cover_event events[EVENTS_MAX];
    int count;
    struct cover end;
    enum cover_move move;
};

static void check(const struct story *stories, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct story *s = &stories[i];
        struct cover c = { 0 };
        enum cover_move move = COVER_REST;
        for (int k = 0; k < s->count; k++) {
            move = cover_step(&c, s->events[k]);
        }
        if (c.own != s->end.own || c.below != s->end.below || move != s->move) {
            fail_msg("%s: own %d below %d move %d", s->what, c.own, c.below, move);
        }
    }
}

static void test_own_watches(void **state)
{
    (void)state;
    static const struct story stories[] = {
        { "a file that was read",
          { COVER_DATA_KNOWN, COVER_KIDS_KNOWN },
          2,
          { COVER_BOTH, 0 },
          COVER_REST },
        { "its data are set",
          { COVER_KIDS_KNOWN, COVER_DATA_KNOWN, COVER_DATA_FIRED },
          3,
          { COVER_KIDS, 0 },
          COVER_READ_DATA },
        { "it gets a child",
          { COVER_DATA_KNOWN, COVER_KIDS_KNOWN, COVER_KIDS_FIRED },
          3,
          { COVER_DATA, 0 },
          COVER_READ_KIDS },
        { "it is deleted",
          { COVER_DATA_KNOWN, COVER_KIDS_KNOWN, COVER_ALL_FIRED },
          3,
          { COVER_NONE, 0 },
          COVER_READ_DATA },
        { "the session ends",
          { COVER_DATA_KNOWN, COVER_KIDS_KNOWN, COVER_SESSION_LOST },
          3,
          { COVER_NONE, 0 },
          COVER_REST },
        { "a watch fires that an earlier inode of the name has left",
          { COVER_KIDS_FIRED },
          1,
          { COVER_NONE, 0 },
          COVER_READ_KIDS },
    };
    check(stories, sizeof(stories) / sizeof(stories[0]));
}

/* Nobody looks at the names, so nobody reads them again; but the watch is still there, and is to be removed one day. */
static void test_names_that_are_not_kept(void **state)
{
    (void)state;
    static const struct story stories[] = {
        { "the directory is left",
          { COVER_DATA_KNOWN, COVER_KIDS_KNOWN, COVER_UNUSED },
          3,
          { COVER_DATA_STRAY, 0 },
          COVER_REST },
        { "and changes",
          { COVER_DATA_KNOWN, COVER_KIDS_KNOWN, COVER_UNUSED, COVER_KIDS_FIRED },
          4,
          { COVER_DATA, 0 },
          COVER_REST },
        { "or is read again",
          { COVER_DATA_KNOWN, COVER_KIDS_KNOWN, COVER_UNUSED, COVER_KIDS_KNOWN },
          4,
          { COVER_BOTH, 0 },
          COVER_REST },
        { "there was no memory for them",
          { COVER_KIDS_DROPPED },
          1,
          { COVER_STRAY, 0 },
          COVER_REST },
        { "nobody had read them",
          { COVER_DATA_KNOWN, COVER_UNUSED },
          2,
          { COVER_DATA, 0 },
          COVER_REST },
    };
    check(stories, sizeof(stories) / sizeof(stories[0]));
}

static void test_arming(void **state)
{
    (void)state;
    static const struct story stories[] = {
        { "wanted", { COVER_WANTED }, 1, { 0, COVER_ASKED }, COVER_READ_EACH },
        { "wanted by two", { COVER_WANTED, COVER_WANTED }, 2, { 0, COVER_ASKED }, COVER_REST },
        { "all are known",
          { COVER_WANTED, COVER_CHILDREN_KNOWN },
          2,
          { 0, COVER_ARMED },
          COVER_REST },
        { "wanted again",
          { COVER_WANTED, COVER_CHILDREN_KNOWN, COVER_WANTED },
          3,
          { 0, COVER_ARMED },
          COVER_REST },
        { "no answer", { COVER_WANTED, COVER_CHILDREN_FAILED }, 2, { 0, COVER_LOOSE }, COVER_REST },
        { "too many",
          { COVER_WANTED, COVER_TOO_MANY, COVER_CHILDREN_KNOWN },
          3,
          { 0, COVER_ARMED_MANY },
          COVER_REST },
        { "too many by now",
          { COVER_WANTED, COVER_CHILDREN_KNOWN, COVER_TOO_MANY },
          3,
          { 0, COVER_ARMED_MANY },
          COVER_LET_GO },
        { "still too many",
          { COVER_WANTED, COVER_CHILDREN_KNOWN, COVER_TOO_MANY, COVER_TOO_MANY },
          4,
          { 0, COVER_ARMED_MANY },
          COVER_REST },
        { "the session ends",
          { COVER_WANTED, COVER_CHILDREN_KNOWN, COVER_SESSION_LOST },
          3,
          { 0, COVER_ARMED },
          COVER_REST },
        { "nobody needs it",
          { COVER_WANTED, COVER_CHILDREN_KNOWN, COVER_UNUSED },
          3,
          { 0, 0 },
          COVER_REST },
        { "it dies meanwhile",
          { COVER_WANTED, COVER_DEAD, COVER_CHILDREN_FAILED },
          3,
          { 0, 0 },
          COVER_REST },
    };
    check(stories, sizeof(stories) / sizeof(stories[0]));
}

/* What was read before a rename, or came too late for it, says nothing of what the directory shows now. */
static void test_a_directory_that_was_renamed_while_it_was_read_is_read_again(void **state)
{
    (void)state;
    static const struct story stories[] = {
        { "known",
          { COVER_WANTED, COVER_FORGOTTEN, COVER_CHILDREN_KNOWN },
          3,
          { 0, COVER_ASKED },
          COVER_READ_EACH },
        { "not found by its old name",
          { COVER_WANTED, COVER_FORGOTTEN, COVER_WANTED, COVER_CHILDREN_FAILED },
          4,
          { 0, COVER_ASKED },
          COVER_READ_EACH },
        { "and then known",
          { COVER_WANTED, COVER_FORGOTTEN, COVER_CHILDREN_KNOWN, COVER_CHILDREN_KNOWN },
          4,
          { 0, COVER_ARMED },
          COVER_REST },
        { "deleted after that",
          { COVER_WANTED, COVER_FORGOTTEN, COVER_DEAD, COVER_CHILDREN_FAILED },
          4,
          { 0, COVER_LOOSE },
          COVER_REST },
    };
    check(stories, sizeof(stories) / sizeof(stories[0]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_own_watches),
        cmocka_unit_test(test_names_that_are_not_kept),
        cmocka_unit_test(test_arming),
        cmocka_unit_test(test_a_directory_that_was_renamed_while_it_was_read_is_read_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
