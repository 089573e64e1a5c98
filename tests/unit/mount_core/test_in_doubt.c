/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>
#include <zookeeper/zookeeper.h>

#include "fusefs/core/base/in_doubt.h"

enum { ANY = -1 };

/* What was sent, what is there now, and what that means. */
struct in_doubt_case {
    const char *what;
    struct in_doubt_write sent;
    int rc;
    struct Stat now;
    const char *bytes; /* NULL: null data */
    int end;
};

/* By in_doubt_resolve, and by in_doubt_step as what it has asked to look at. */
static void check(const struct in_doubt_case *cases, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct in_doubt_case *c = &cases[i];
        struct in_doubt_write sent = c->sent;
        int len = c->bytes ? (int)strlen(c->bytes) : -1;
        int end = in_doubt_resolve(&sent, c->rc, c->rc == ZOK ? &c->now : NULL, c->bytes, len);
        if (end != c->end || sent.resent != c->sent.resent + (end == IN_DOUBT_RESEND)) {
            fail_msg("%s: %d, sent again %d times", c->what, end, sent.resent);
        }
        struct in_doubt_write looking = c->sent;
        looking.was_in_doubt = looking.is_reading_back = true;
        assert_int_equal(
            in_doubt_step(&looking, c->rc, c->rc == ZOK ? &c->now : NULL, c->bytes, len), c->end);
        assert_int_equal(looking.resent, sent.resent);
        assert_false(looking.is_reading_back);
    }
}

#define CHECK(cases) check(cases, sizeof(cases) / sizeof((cases)[0]))

/* Set at txn 7, as version 2, to "new". */
#define SET(v)                                                                                     \
    {                                                                                              \
        .kind = IN_DOUBT_SET, .version = (v), .mzxid = 7, .bytes = "new", .len = 3                 \
    }
#define NOW(zxid, v)                                                                               \
    {                                                                                              \
        .mzxid = (zxid), .version = (v)                                                            \
    }

#define SET_LINE                                                                                   \
    {                                                                                              \
        .kind = IN_DOUBT_SET, .version = 2, .mzxid = 7, .bytes = "a\n", .len = 2                   \
    }

static void test_set(void **state)
{
    (void)state;
    static const struct in_doubt_case cases[] = {
        { "untouched", SET(2), ZOK, NOW(7, 2), "old", IN_DOUBT_RESEND },
        { "untouched, any version", SET(ANY), ZOK, NOW(7, 2), "old", IN_DOUBT_RESEND },
        { "untouched, and the same bytes", SET(2), ZOK, NOW(7, 2), "new", IN_DOUBT_RESEND },
        { "there", SET(2), ZOK, NOW(8, 3), "new", ZOK },
        { "there, any version", SET(ANY), ZOK, NOW(9, 4), "new", ZOK },
        { "perhaps a longer word", SET(2), ZOK, NOW(9, 4), "newer", ZSYSTEMERROR },
        { "a longer word in one change", SET(2), ZOK, NOW(8, 3), "newer", ZBADVERSION },
        { "there, and somebody has appended", SET_LINE, ZOK, NOW(9, 4), "a\nb\n", ZOK },
        { "more lines in one change", SET_LINE, ZOK, NOW(8, 3), "a\nb\n", ZBADVERSION },
        { "perhaps somebody else's", SET(ANY), ZOK, NOW(9, 4), "newer", ZSYSTEMERROR },
        { "somebody was faster", SET(2), ZOK, NOW(8, 3), "other", ZBADVERSION },
        { "somebody had been faster before", SET(1), ZOK, NOW(7, 2), "old", ZBADVERSION },
        { "set once more since", SET(2), ZOK, NOW(9, 4), "other", ZSYSTEMERROR },
        { "set since, any version", SET(ANY), ZOK, NOW(8, 3), "other", ZSYSTEMERROR },
        { "turned into a directory", SET(ANY), ZOK, NOW(8, 3), NULL, ZSYSTEMERROR },
        { "gone", SET(2), ZNONODE, NOW(0, 0), NULL, ZNONODE },
        { "not to be read", SET(2), ZNOAUTH, NOW(0, 0), NULL, ZSYSTEMERROR },
        { "no answer either", SET(2), ZOPERATIONTIMEOUT, NOW(0, 0), NULL, ZSYSTEMERROR },
    };
    CHECK(cases);
}

static void test_set_null_data(void **state)
{
    (void)state;
    const struct in_doubt_write sent = {
        .kind = IN_DOUBT_SET, .version = ANY, .mzxid = 7, .len = -1
    };
    const struct in_doubt_case cases[] = {
        { "there", sent, ZOK, NOW(8, 3), NULL, ZOK },
        { "empty is not null", sent, ZOK, NOW(8, 3), "", ZSYSTEMERROR },
    };
    CHECK(cases);
}

static void test_create(void **state)
{
    (void)state;
    const struct in_doubt_write ensure = { .kind = IN_DOUBT_ENSURE };
    const struct in_doubt_write claim = { .kind = IN_DOUBT_CLAIM };
    const struct in_doubt_write create = { .kind = IN_DOUBT_CREATE, .bytes = "new", .len = 3 };
    const struct in_doubt_case cases[] = {
        { "absent", ensure, ZNONODE, NOW(0, 0), NULL, IN_DOUBT_RESEND },
        { "there, whoever made it", ensure, ZOK, NOW(8, 0), "other", ZNODEEXISTS },
        { "absent, claimed", claim, ZNONODE, NOW(0, 0), NULL, IN_DOUBT_RESEND },
        { "there, and nothing tells by whom", claim, ZOK, NOW(8, 0), "", ZSYSTEMERROR },
        { "absent, with bytes", create, ZNONODE, NOW(0, 0), NULL, IN_DOUBT_RESEND },
        { "known by its bytes", create, ZOK, NOW(8, 0), "new", ZOK },
        { "other bytes", create, ZOK, NOW(8, 0), "newer", ZSYSTEMERROR },
        { "no answer either", ensure, ZCONNECTIONLOSS, NOW(0, 0), NULL, ZSYSTEMERROR },
    };
    CHECK(cases);
}

static void test_delete(void **state)
{
    (void)state;
    const struct in_doubt_write life = { .kind = IN_DOUBT_DELETE, .version = ANY, .czxid = 5 };
    const struct in_doubt_write any = { .kind = IN_DOUBT_DELETE, .version = ANY };
    const struct in_doubt_write version = { .kind = IN_DOUBT_DELETE, .version = 2, .mzxid = 7 };
    const struct Stat same = { .czxid = 5, .mzxid = 7, .version = 2 };
    const struct Stat set_since = { .czxid = 5, .mzxid = 8, .version = 3 };
    const struct Stat made_anew = { .czxid = 9, .mzxid = 9 };
    const struct in_doubt_case cases[] = {
        { "gone", life, ZNONODE, same, NULL, ZOK },
        { "still there", life, ZOK, same, "", IN_DOUBT_RESEND },
        { "set since, and still to go", life, ZOK, set_since, "", IN_DOUBT_RESEND },
        { "gone, and made anew", life, ZOK, made_anew, "", ZOK },
        { "nothing was known of it", any, ZOK, same, "", ZSYSTEMERROR },
        { "this version is gone", version, ZNONODE, same, NULL, ZOK },
        { "this version is still there", version, ZOK, same, "", IN_DOUBT_RESEND },
        { "there is another version", version, ZOK, set_since, "", ZBADVERSION },
    };
    CHECK(cases);
}

/* What is sent again can be done only once, and not for ever. */
static void test_sending_again(void **state)
{
    (void)state;
    struct in_doubt_write sent = SET(ANY);
    const struct Stat now = NOW(7, 2);
    for (int i = 0; i < IN_DOUBT_RESEND_MAX; i++) {
        assert_int_equal(in_doubt_step(&sent, ZCONNECTIONLOSS, NULL, NULL, -1), IN_DOUBT_READ_BACK);
        assert_int_equal(in_doubt_step(&sent, ZOK, &now, "old", 3), IN_DOUBT_RESEND);
        assert_int_equal(sent.version, 2);
    }
    assert_int_equal(in_doubt_resolve(&sent, ZOK, &now, "old", 3), ZSYSTEMERROR);
}

static const int refusals[] = {
    [IN_DOUBT_ENSURE] = ZNODEEXISTS, [IN_DOUBT_CLAIM] = ZNODEEXISTS,
    [IN_DOUBT_CREATE] = ZNODEEXISTS, [IN_DOUBT_SET] = ZBADVERSION,
    [IN_DOUBT_DELETE] = ZNONODE,
};

/* Nothing was lost, so a look that fails is a refusal like any other. */
static void test_a_name_that_a_forerunner_may_have_taken(void **state)
{
    (void)state;
    struct in_doubt_write sent = {
        .kind = IN_DOUBT_CREATE, .bytes = "new", .len = 3, .has_forerunner = true
    };
    const struct Stat now = NOW(7, 0);
    assert_int_equal(in_doubt_step(&sent, ZNODEEXISTS, NULL, NULL, -1), IN_DOUBT_READ_BACK);
    assert_int_equal(in_doubt_step(&sent, ZOK, &now, "new", 3), ZOK);
    assert_int_equal(in_doubt_step(&sent, ZNODEEXISTS, NULL, NULL, -1), IN_DOUBT_READ_BACK);
    assert_int_equal(in_doubt_step(&sent, ZNOAUTH, NULL, NULL, -1), ZNOAUTH);
}

static void test_a_rival_with_the_same_bytes_is_ours_only_if_an_answer_was_lost(void **state)
{
    (void)state;
    struct in_doubt_write sent = {
        .kind = IN_DOUBT_CREATE, .bytes = "new", .len = 3, .reads_rival = true
    };
    const struct Stat now = NOW(7, 0);
    assert_int_equal(in_doubt_step(&sent, ZNODEEXISTS, NULL, NULL, -1), IN_DOUBT_READ_BACK);
    assert_int_equal(in_doubt_step(&sent, ZOK, &now, "new", 3), ZNODEEXISTS);
    assert_int_equal(in_doubt_step(&sent, ZCONNECTIONLOSS, NULL, NULL, -1), IN_DOUBT_READ_BACK);
    assert_int_equal(in_doubt_step(&sent, ZOK, &now, "new", 3), ZOK);
}

/* Of a change that has been sent once, and again: all that does not leave it open is its end. */
static void test_each_answer_to_a_change(void **state)
{
    (void)state;
    static const int answers[] = {
        ZOK,     ZNONODE,         ZNODEEXISTS,       ZBADVERSION,     ZNOTEMPTY,
        ZNOAUTH, ZCONNECTIONLOSS, ZOPERATIONTIMEOUT, ZSESSIONEXPIRED, ZCLOSING,
    };
    for (enum in_doubt_kind kind = IN_DOUBT_ENSURE; kind <= IN_DOUBT_DELETE; kind++) {
        for (size_t i = 0; i < 2 * sizeof(answers) / sizeof(answers[0]); i++) {
            int rc = answers[i / 2];
            struct in_doubt_write sent = { .kind = kind, .resent = (int)(i % 2) };
            bool is_open = rc == ZCONNECTIONLOSS || (rc == refusals[kind] && sent.resent);
            assert_int_equal(in_doubt_step(&sent, rc, NULL, NULL, -1),
                             is_open ? IN_DOUBT_READ_BACK : rc);
            assert_int_equal(sent.is_reading_back, is_open);
        }
    }
}

/* The first deletion gets lost, and is carried out after its znode was looked at. */
static void test_from_the_first_answer_to_the_end(void **state)
{
    (void)state;
    struct in_doubt_write sent = { .kind = IN_DOUBT_DELETE, .version = ANY, .czxid = 5 };
    const struct Stat now = { .czxid = 5 };
    assert_int_equal(in_doubt_step(&sent, ZCONNECTIONLOSS, NULL, NULL, -1), IN_DOUBT_READ_BACK);
    assert_int_equal(in_doubt_step(&sent, ZOK, &now, NULL, -1), IN_DOUBT_RESEND);
    assert_int_equal(in_doubt_step(&sent, ZNONODE, NULL, NULL, -1), IN_DOUBT_READ_BACK);
    assert_int_equal(in_doubt_step(&sent, ZNONODE, NULL, NULL, -1), ZOK);
}

static void test_who_looks_first_looks_again(void **state)
{
    (void)state;
    struct in_doubt_write sent = { .kind = IN_DOUBT_AFTER_READ };
    assert_int_equal(in_doubt_step(&sent, ZOK, NULL, NULL, -1), ZOK);
    assert_int_equal(in_doubt_step(&sent, ZBADVERSION, NULL, NULL, -1), IN_DOUBT_READ_BACK);
    assert_int_equal(in_doubt_step(&sent, ZNOAUTH, NULL, NULL, -1), ZNOAUTH);
    assert_int_equal(in_doubt_step(&sent, ZOPERATIONTIMEOUT, NULL, NULL, -1), ZOPERATIONTIMEOUT);
    assert_int_equal(in_doubt_step(&sent, ZCONNECTIONLOSS, NULL, NULL, -1), IN_DOUBT_READ_BACK);
    /* The lost sending may be the reason for the refusal. */
    assert_int_equal(in_doubt_step(&sent, ZNOAUTH, NULL, NULL, -1), ZCONNECTIONLOSS);
    assert_int_equal(in_doubt_step(&sent, ZNONODE, NULL, NULL, -1), ZNONODE);
    sent.resent = IN_DOUBT_READS_MAX - 1;
    assert_int_equal(in_doubt_step(&sent, ZBADVERSION, NULL, NULL, -1), ZSYSTEMERROR);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_set),
        cmocka_unit_test(test_set_null_data),
        cmocka_unit_test(test_create),
        cmocka_unit_test(test_delete),
        cmocka_unit_test(test_sending_again),
        cmocka_unit_test(test_a_name_that_a_forerunner_may_have_taken),
        cmocka_unit_test(test_a_rival_with_the_same_bytes_is_ours_only_if_an_answer_was_lost),
        cmocka_unit_test(test_each_answer_to_a_change),
        cmocka_unit_test(test_from_the_first_answer_to_the_end),
        cmocka_unit_test(test_who_looks_first_looks_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
