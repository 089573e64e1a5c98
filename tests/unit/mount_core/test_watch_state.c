/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "fusefs/core/tree/watch_state.h"

enum { EVENTS_MAX = 5 };

/* A story: what happens in turn, how it ends, and what is to be done at its end. */
struct story {
    const char *what;
    enum watch_state_event events[EVENTS_MAX];
    int count;
    struct {
        uint8_t own, below;
    } end;
    enum watch_action action;
};

static void check(const struct story *stories, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct story *s = &stories[i];
        struct watch_state c = { 0 };
        enum watch_action action = WATCH_NO_ACTION;
        for (int k = 0; k < s->count; k++) {
            action = watch_state_step(&c, s->events[k]);
        }
        if (c.own != s->end.own || c.below != s->end.below || action != s->action) {
            fail_msg("%s: own %d below %d move %d", s->what, c.own, c.below, action);
        }
    }
}

static void test_own_watches(void **state)
{
    (void)state;
    static const struct story stories[] = {
        { "a file that was read",
          { WATCH_DATA_KNOWN, WATCH_CHILDREN_KNOWN },
          2,
          { WATCH_BOTH, 0 },
          WATCH_NO_ACTION },
        { "its data are set",
          { WATCH_CHILDREN_KNOWN, WATCH_DATA_KNOWN, WATCH_DATA_FIRED },
          3,
          { WATCH_CHILDREN, 0 },
          WATCH_READ_DATA },
        { "it gets a child",
          { WATCH_DATA_KNOWN, WATCH_CHILDREN_KNOWN, WATCH_CHILDREN_FIRED },
          3,
          { WATCH_DATA, 0 },
          WATCH_READ_CHILDREN },
        { "it is deleted",
          { WATCH_DATA_KNOWN, WATCH_CHILDREN_KNOWN, WATCH_ALL_FIRED },
          3,
          { WATCH_NONE, 0 },
          WATCH_READ_DATA },
        { "a watch fires that an earlier inode of the name has left",
          { WATCH_CHILDREN_FIRED },
          1,
          { WATCH_NONE, 0 },
          WATCH_READ_CHILDREN },
    };
    check(stories, sizeof(stories) / sizeof(stories[0]));
}

/* Nobody looks at the names, so nobody reads them again; but the watch is still there, and is to be removed one day. */
static void test_names_that_are_not_kept(void **state)
{
    (void)state;
    static const struct story stories[] = {
        { "the directory is left",
          { WATCH_DATA_KNOWN, WATCH_CHILDREN_KNOWN, WATCH_UNUSED },
          3,
          { WATCH_DATA_STRAY, 0 },
          WATCH_NO_ACTION },
        { "and changes",
          { WATCH_DATA_KNOWN, WATCH_CHILDREN_KNOWN, WATCH_UNUSED, WATCH_CHILDREN_FIRED },
          4,
          { WATCH_DATA, 0 },
          WATCH_NO_ACTION },
        { "or is read again",
          { WATCH_DATA_KNOWN, WATCH_CHILDREN_KNOWN, WATCH_UNUSED, WATCH_CHILDREN_KNOWN },
          4,
          { WATCH_BOTH, 0 },
          WATCH_NO_ACTION },
        { "there was no memory for them",
          { WATCH_CHILDREN_DROPPED },
          1,
          { WATCH_STRAY, 0 },
          WATCH_NO_ACTION },
        { "nobody had read them",
          { WATCH_DATA_KNOWN, WATCH_UNUSED },
          2,
          { WATCH_DATA, 0 },
          WATCH_NO_ACTION },
    };
    check(stories, sizeof(stories) / sizeof(stories[0]));
}

static void test_arming(void **state)
{
    (void)state;
    static const struct story stories[] = {
        { "wanted", { WATCH_WANTED }, 1, { 0, WATCH_ARMING }, WATCH_READ_EACH },
        { "wanted by two",
          { WATCH_WANTED, WATCH_WANTED },
          2,
          { 0, WATCH_ARMING },
          WATCH_NO_ACTION },
        { "all are known",
          { WATCH_WANTED, WATCH_ARMING_DONE },
          2,
          { 0, WATCH_ARMED },
          WATCH_NO_ACTION },
        { "wanted again",
          { WATCH_WANTED, WATCH_ARMING_DONE, WATCH_WANTED },
          3,
          { 0, WATCH_ARMED },
          WATCH_NO_ACTION },
        { "no answer",
          { WATCH_WANTED, WATCH_ARMING_FAILED },
          2,
          { 0, WATCH_UNARMED },
          WATCH_NO_ACTION },
        { "too many",
          { WATCH_WANTED, WATCH_TOO_MANY, WATCH_ARMING_DONE },
          3,
          { 0, WATCH_ARMED_MANY },
          WATCH_NO_ACTION },
        { "too many by now",
          { WATCH_WANTED, WATCH_ARMING_DONE, WATCH_TOO_MANY },
          3,
          { 0, WATCH_ARMED_MANY },
          WATCH_RELEASE_CHILDREN },
        { "still too many",
          { WATCH_WANTED, WATCH_ARMING_DONE, WATCH_TOO_MANY, WATCH_TOO_MANY },
          4,
          { 0, WATCH_ARMED_MANY },
          WATCH_NO_ACTION },
        { "nobody needs it",
          { WATCH_WANTED, WATCH_ARMING_DONE, WATCH_UNUSED },
          3,
          { 0, 0 },
          WATCH_NO_ACTION },
        { "it dies meanwhile",
          { WATCH_WANTED, WATCH_DEAD, WATCH_ARMING_FAILED },
          3,
          { 0, 0 },
          WATCH_NO_ACTION },
    };
    check(stories, sizeof(stories) / sizeof(stories[0]));
}

/* What was read before a rename, or came too late for it, says nothing of what the directory shows now. */
static void test_a_directory_that_was_renamed_while_it_was_read_is_read_again(void **state)
{
    (void)state;
    static const struct story stories[] = {
        { "known",
          { WATCH_WANTED, WATCH_FORGOTTEN, WATCH_ARMING_DONE },
          3,
          { 0, WATCH_ARMING },
          WATCH_READ_EACH },
        { "not found by its old name",
          { WATCH_WANTED, WATCH_FORGOTTEN, WATCH_WANTED, WATCH_ARMING_FAILED },
          4,
          { 0, WATCH_ARMING },
          WATCH_READ_EACH },
        { "and then known",
          { WATCH_WANTED, WATCH_FORGOTTEN, WATCH_ARMING_DONE, WATCH_ARMING_DONE },
          4,
          { 0, WATCH_ARMED },
          WATCH_NO_ACTION },
        { "deleted after that",
          { WATCH_WANTED, WATCH_FORGOTTEN, WATCH_DEAD, WATCH_ARMING_FAILED },
          4,
          { 0, WATCH_UNARMED },
          WATCH_NO_ACTION },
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
