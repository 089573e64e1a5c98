/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "server/core/ensemble.h"
#include "server/core/quorum.h"
#include "tests/lib/ensembles.h"

/* ---- text ------------------------------------------------------------------------------------ */

/* As Apache's servers print it (tests/data/fle), hosts shortened, and hierarchical ones as its source has it. */
static void test_the_text_reads_back(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "server.1=127.0.0.1:22881:23881:participant\n"
        "server.2=127.0.0.1:22882:23882:participant;0.0.0.0:21812\n"
        "server.10=127.0.0.1:22883:23883|127.0.0.2:22883:23883:observer;[::1]:21813\n"
        "version=100000000",
        "server.1=a:1:2:participant\nserver.2=b:1:2:participant\nserver.3=c:1:2:participant\n"
        "server.4=d:1:2:observer\n"
        "group.2=1:3\ngroup.1=2\nweight.1=1\nweight.2=5\nweight.3=0\nversion=0",
        "version=0",
        /* Ids of any size, and ports for TLS, as 3.10 has them. */
        "server.255=a:1:2:participant\nserver.1001=b:1:2:participant;0.0.0.0:2181;0.0.0.0:2281\n"
        "server.9223372036854775806=c:1:2:observer;;c:2281\nversion=0\n#since=500000000",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct quorum_config *c = config_of(texts[i]);
        assert_string_equal(c->message, texts[i]);
        quorum_config_unref(c);
    }
}

static void test_what_may_be_left_out_is_written(void **state)
{
    (void)state;
    const char *error;
    static const char text[] = "# a dynamic file\nserver.2 = b:3:4|a:1:2 ; 2181\n"
                               "weight.1=7\nserver.1=[::2]:1:2:PARTICIPANT\ngroup.1=1:2\n";
    struct quorum_config *c = quorum_config_parse(text, strlen(text), 0xabc, &error);
    assert_null(c); /* blanks inside of a value are no part of a port */
    static const char good[] = "server.2 = b:3:4|a:1:2;2181;[::1]:2281\n"
                               "weight.1=7\nserver.1=[::2]:1:2:PARTICIPANT;;2281\ngroup.1=1:2\n"
                               "weight.3=5\n"; /* its server is gone */
    c = quorum_config_parse(good, strlen(good), 0xabc, &error);
    assert_string_equal(c->text, "server.1=[::2]:1:2:participant;;0.0.0.0:2281\n"
                                 "server.2=a:1:2|b:3:4:participant;0.0.0.0:2181;[::1]:2281\n"
                                 "group.1=1:2\nweight.1=7\nweight.2=1\nversion=abc");
    quorum_config_unref(c);
}

/* The legal server statements of "Specifying the Client Port" in the guide to dynamic reconfiguration of ZooKeeper 3.10,
 * and what QuorumServer.toString there makes of them. */
static void test_the_statements_of_the_guide(void **state)
{
    (void)state;
    static const char *const statements[][2] = {
        { "125.23.63.23:1234:1235;1236", "participant;0.0.0.0:1236" },
        { "125.23.63.23:1234:1235;1236;1237", "participant;0.0.0.0:1236;0.0.0.0:1237" },
        { "125.23.63.23:1234:1235;;1237", "participant;;0.0.0.0:1237" },
        { "125.23.63.23:1234:1235:participant;1236", "participant;0.0.0.0:1236" },
        { "125.23.63.23:1234:1235:observer;1236", "observer;0.0.0.0:1236" },
        { "125.23.63.23:1234:1235;125.23.63.24:1236", "participant;125.23.63.24:1236" },
        { "125.23.63.23:1234:1235:participant;125.23.63.23:1236", "participant;125.23.63.23:1236" },
        { "125.23.63.23:1234:1235:participant;125.23.63.23:1236;125.23.63.23:1237",
          "participant;125.23.63.23:1236;125.23.63.23:1237" },
        { "125.23.63.23:1234:1235:participant;;125.23.63.23:1237",
          "participant;;125.23.63.23:1237" },
    };
    for (size_t i = 0; i < sizeof(statements) / sizeof(statements[0]); i++) {
        char *text = xasprintf("server.5 = %s", statements[i][0]);
        char *line = xasprintf("server.5=125.23.63.23:1234:1235:%s\nversion=0", statements[i][1]);
        struct quorum_config *c = config_of(text);
        assert_string_equal(c->text, line);
        quorum_config_unref(c);
        free(text);
        free(line);
    }
}

static void test_malformed_texts_are_refused(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "server.1=a:1:2\nclientPort=2181\n",
        "server.1=a:1\n",
        "server.1=a:1:2:leader\n",
        "server.1=a:1:2:observer|b:1:2:participant\n",
        "server.1=a:1:2:participant:3\n",
        "server.1=a b:1:2\n",
        "server.1=a:1:2;x\n",
        "server.1=a:1:70000\n",
        "server.1=a:1:2;3;x y\n",
        "server.1=a:1:2;3;4;5\n",
        "server.1=a:1:2\nserver.2=b:1:2\ngroup.1=1\n",
        "server.1=a:1:2\nweight.1=2\n",
        "server.1=a:1:2\ngroup.1=1\nweight.1=-1\n",
        "server.1=a:1:2\nversion=x\n",
        "server.1=a:1:2\nversion=8000000000000000\n",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        const char *error = NULL;
        assert_null(quorum_config_parse(texts[i], strlen(texts[i]), -1, &error));
        assert_non_null(error);
    }
}

static void test_equal_is_by_members_and_not_by_version(void **state)
{
    (void)state;
    struct quorum_config *a = config_of("server.1=a:1:2\nserver.2=b:1:2\nversion=1");
    struct quorum_config *b = config_of("server.2=b:1:2:participant\nserver.1=a:1:2\nversion=2");
    struct quorum_config *c = config_of("server.1=a:1:2\nserver.2=b:1:3\nversion=1");
    assert_true(quorum_config_equal(a, b));
    assert_false(quorum_config_equal(a, c));
    assert_true(quorum_config_same_address(&a->servers[0], &c->servers[0]));
    assert_false(quorum_config_same_address(&a->servers[1], &c->servers[1]));
    quorum_config_unref(a);
    quorum_config_unref(b);
    quorum_config_unref(c);
}

/* ---- quorums --------------------------------------------------------------------------------- */

/* arg: sids as characters, '1' for 1. */
static bool is_named(const void *arg, int64_t sid)
{
    return strchr(arg, '0' + (int)sid) != NULL;
}

static void check_quorums(const char *text, const char *const *quorums, const char *const *others)
{
    struct quorum_config *c = config_of(text);
    for (; *quorums; quorums++) {
        assert_true(quorum_config_has_quorum(c, is_named, *quorums));
    }
    for (; *others; others++) {
        assert_false(quorum_config_has_quorum(c, is_named, *others));
    }
    quorum_config_unref(c);
}

static void test_a_majority_is_more_than_half_of_the_voters(void **state)
{
    (void)state;
    check_quorums("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nserver.4=d:1:2\n"
                  "server.5=e:1:2:observer\n",
                  (const char *[]){ "123", "1234", NULL },
                  (const char *[]){ "", "12", "125", "59", NULL });
    check_quorums("server.1=a:1:2\n", (const char *[]){ "1", NULL }, (const char *[]){ "2", NULL });
    check_quorums("server.1=a:1:2:observer\n", (const char *[]){ NULL },
                  (const char *[]){ "", "1", NULL });
}

#define NINE                                                                                       \
    "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nserver.4=d:1:2\nserver.5=e:1:2\n"             \
    "server.6=f:1:2\nserver.7=g:1:2\nserver.8=h:1:2\nserver.9=i:1:2\n"

static void test_groups_need_a_majority_of_majorities(void **state)
{
    (void)state;
    check_quorums(NINE "group.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9\n",
                  (const char *[]){ "1245", "5689", "123456789", NULL },
                  (const char *[]){ "123", "14789", "147", NULL });
}

static void test_weights_count_within_their_group(void **state)
{
    (void)state;
    /* Group 3 has no votes, and is not counted. */
    check_quorums(NINE "group.1=1:2:3\ngroup.2=4:5:6\ngroup.3=7:8:9\nweight.1=3\nweight.7=0\n"
                       "weight.8=0\nweight.9=0\nweight.6=0\n",
                  (const char *[]){ "145", "12345", NULL },
                  (const char *[]){ "2345", "14", "16", "45", "789", NULL });
    /* The weight of an observer in a group is part of it. */
    check_quorums("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2:observer\n"
                  "group.1=1:2:3\nweight.3=2\n",
                  (const char *[]){ NULL }, (const char *[]){ "12", "123", NULL });
}

/* Whatever two sets are quorums, they have a voter in common. */
static void test_two_quorums_always_meet(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nserver.4=d:1:2\nserver.5=e:1:2\n",
        "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nserver.4=d:1:2\nserver.5=e:1:2\n"
        "server.6=f:1:2:observer\ngroup.1=1:2\ngroup.2=3\ngroup.3=4:5:6\nweight.1=2\nweight.6=1\n",
        "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nserver.4=d:1:2\n"
        "group.1=1:2\ngroup.2=3:4\nweight.1=0\nweight.4=5\n",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct quorum_config *c = config_of(texts[i]);
        for (unsigned set = 0; set < 64; set++) {
            char in[7] = "", out[7] = "";
            for (int k = 0; k < 6; k++) {
                const char sid[2] = { (char)('1' + k), '\0' };
                strcat(set >> k & 1 ? in : out, sid);
            }
            assert_false(quorum_config_has_quorum(c, is_named, in) &&
                         quorum_config_has_quorum(c, is_named, out));
        }
        quorum_config_unref(c);
    }
}

/* One more or less: no. Two at once, or one in another's place: yes. */
static void test_which_members_can_have_two_leaders(void **state)
{
    (void)state;
    static const struct {
        const char *sids;
        bool may_part;
    } others[] = { { "123", false }, { "1234", false }, { "12", false },     { "12345", true },
                   { "124", true },  { "456", true },   { "1234567", true }, { "1", true } };
    struct quorum_config *three = config_of("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n");
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        struct buf text = BUF_EMPTY;
        for (const char *sid = others[i].sids; *sid; sid++) {
            buf_printf(&text, "server.%c=%c:1:2\n", *sid, *sid);
        }
        char *lines = buf_take_str(&text);
        struct quorum_config *other = config_of(lines);
        assert_int_equal(quorum_config_may_part(three, other), others[i].may_part);
        assert_int_equal(quorum_config_may_part(other, three), others[i].may_part);
        quorum_config_unref(other);
        free(lines);
    }
    quorum_config_unref(three);
}

static void test_a_pending_configuration_needs_both_quorums(void **state)
{
    (void)state;
    struct quorum_config *old = config_of("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n");
    struct quorum_config *new = config_of("server.3=c:1:2\nserver.4=d:1:2\nversion=5");
    struct ensemble e;
    ensemble_init(&e, 3, old, new);
    assert_true(ensemble_is_pending(&e));
    assert_true(ensemble_has_quorum(&e, is_named, "134"));
    assert_false(ensemble_has_quorum(&e, is_named, "123"));
    assert_false(ensemble_has_quorum(&e, is_named, "34"));
    int64_t sids[ENSEMBLE_VOTERS_MAX];
    assert_int_equal(ensemble_voters(&e, sids), 4);
    ensemble_fini(&e);
    /* A last one that is older than the active one does not count. */
    ensemble_init(&e, 3, new, old);
    assert_false(ensemble_is_pending(&e));
    assert_true(ensemble_has_quorum(&e, is_named, "34"));
    assert_false(ensemble_is_voter(&e, 1));
    ensemble_fini(&e);
    quorum_config_unref(old);
    quorum_config_unref(new);
}

/* ---- acks ------------------------------------------------------------------------------------ */

static void test_acks_commit_what_a_quorum_has(void **state)
{
    (void)state;
    struct quorum q;
    struct quorum_config *c = config_of("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
                                        "group.1=1:2\ngroup.2=3\nweight.1=3\n");
    quorum_init(&q);
    quorum_ack(&q, 2, 9);
    quorum_ack(&q, 3, 7);
    quorum_ack(&q, -1, 99);
    quorum_ack(&q, 4711, 99);
    assert_int_equal(quorum_committed(&q, c), 0);
    quorum_ack(&q, 1, 8);
    assert_int_equal(quorum_committed(&q, c), 7);
    quorum_ack(&q, 3, 10);
    quorum_ack(&q, 3, 2); /* what was acked stays acked */
    assert_int_equal(quorum_committed(&q, c), 8);
    quorum_forget(&q, 1);
    assert_int_equal(quorum_committed(&q, c), 0);
    quorum_config_unref(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_text_reads_back),
        cmocka_unit_test(test_what_may_be_left_out_is_written),
        cmocka_unit_test(test_the_statements_of_the_guide),
        cmocka_unit_test(test_malformed_texts_are_refused),
        cmocka_unit_test(test_equal_is_by_members_and_not_by_version),
        cmocka_unit_test(test_a_majority_is_more_than_half_of_the_voters),
        cmocka_unit_test(test_groups_need_a_majority_of_majorities),
        cmocka_unit_test(test_weights_count_within_their_group),
        cmocka_unit_test(test_two_quorums_always_meet),
        cmocka_unit_test(test_which_members_can_have_two_leaders),
        cmocka_unit_test(test_a_pending_configuration_needs_both_quorums),
        cmocka_unit_test(test_acks_commit_what_a_quorum_has),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
