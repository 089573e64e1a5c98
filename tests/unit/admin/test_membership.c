/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/log.h"
#include "common/xalloc.h"
#include "server/config/member_record.h"
#include "server/config/membership.h"

static char dir[] = "/tmp/test_membership.XXXXXX";

static int make_dir(void **state)
{
    (void)state;
    log_set_level(LOG_ERROR);
    return mkdtemp(dir) ? 0 : -1;
}

static void set_myid(const char *text)
{
    char *path = xasprintf("%s/myid", dir);
    unlink(path);
    if (text) {
        FILE *f = fopen(path, "w");
        assert_non_null(f);
        assert_true(fputs(text, f) >= 0);
        assert_int_equal(fclose(f), 0);
    }
    free(path);
}

static int remove_dir(void **state)
{
    (void)state;
    set_myid(NULL);
    char *record_dir = xasprintf("%s/version-2", dir);
    rmdir(record_dir);
    free(record_dir);
    return rmdir(dir);
}

static struct config *parse(const char *servers)
{
    struct config_report report = { 0 };
    char *text =
        xasprintf("dataDir=%s\nclientPort=2181\ninitLimit=10\nsyncLimit=5\n%s", dir, servers);
    struct config *cfg = config_parse(text, strlen(text), "zoo.cfg", CONFIG_SCOPE_ALL, &report);
    assert_non_null(cfg);
    config_report_fini(&report);
    free(text);
    return cfg;
}

static int init(const char *servers, const char *myid)
{
    struct membership m;
    struct config *cfg = parse(servers);
    set_myid(myid);
    int err = membership_init(&m, cfg);
    membership_fini(&m);
    config_free(cfg);
    return err;
}

static const char three[] =
    "server.3=c:22883:23883\nserver.1=a:22881:23881\nserver.2=b:22882:23882\n";

/* As captured from Apache, but for the hosts. */
static void test_E7_members_are_compared_by_the_text_which_is_apaches(void **state)
{
    (void)state;
    struct membership m;
    struct config *cfg = parse("server.1=127.0.0.1:22881:23881\n"
                               "server.2=127.0.0.2:22882:23882|127.0.0.1:22882:23882;2181\n"
                               "server.3=[::1]:22883:23883:participant;[::1]:21833\n"
                               "server.4=127.0.0.1:22884:23884:observer\n");
    set_myid(" 2 \n");
    assert_int_equal(membership_init(&m, cfg), 0);
    assert_string_equal(m.ensemble.active->text,
                        "server.1=127.0.0.1:22881:23881:participant\n"
                        "server.2=127.0.0.1:22882:23882|127.0.0.2:22882:23882:participant;"
                        "0.0.0.0:2181\n"
                        "server.3=[::1]:22883:23883:participant;[::1]:21833\n"
                        "server.4=127.0.0.1:22884:23884:observer\n"
                        "version=0");
    assert_false(m.is_alone);
    assert_int_equal(m.ensemble.self_sid, 2);
    assert_int_equal(m.ensemble.active->voter_count, 3);
    assert_false(ensemble_is_voter(&m.ensemble, 4));
    assert_false(m.ensemble.is_observer);
    const struct quorum_server *two = quorum_config_find(m.ensemble.active, 2);
    assert_int_equal(two->address_count, 2);
    assert_string_equal(two->addresses[1].host, "127.0.0.2");
    assert_int_equal(two->addresses[1].election_port, 23882);
    assert_null(quorum_config_find(m.ensemble.active, 5));
    membership_fini(&m);
    config_free(cfg);
}

static void test_one_server_is_alone_and_needs_no_myid(void **state)
{
    (void)state;
    struct membership m;
    struct config *cfg = parse("server.7=a:1:2\n");
    set_myid(NULL);
    assert_int_equal(membership_init(&m, cfg), 0);
    assert_true(m.is_alone);
    assert_int_equal(m.ensemble.active->voter_count, 1);
    membership_fini(&m);
    config_free(cfg);
}

static void test_what_cannot_be_is_refused(void **state)
{
    (void)state;
    assert_int_equal(init(three, "1"), 0);
    assert_int_equal(init(three, NULL), -ENOENT);
    assert_int_equal(init(three, "4"), -EINVAL);
    assert_int_equal(init(three, "one"), -EBADMSG);
    assert_int_equal(init("server.1=a:1:2\nserver.2=b:1:2:observer\n", "1"), -EINVAL);
    assert_int_equal(init("server.1=a:1:2\nserver.2=b:1:2\ninitLimit=0\n", "1"), -EINVAL);
}

static const char three_members[] = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n";
static const char five_members[] = "server.1=z:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
                                   "server.4=d:1:2\nserver.5=e:1:2\n";

/* Where server 1 is, the newer file knows. */
static void test_F1_a_new_zoo_cfg_does_not_make_others_members(void **state)
{
    (void)state;
    struct membership m;
    struct config *old = parse(three_members);
    struct config *new = parse(five_members);
    char *record_dir = xasprintf("%s/version-2", dir);
    mkdir(record_dir, 0700);
    free(record_dir);
    set_myid("1\n");
    assert_int_equal(membership_init(&m, old), 0);
    struct quorum_config *in_force = quorum_config_derive(old->members, NULL, 0x500000000, true);
    ensemble_replace_active(&m.ensemble, in_force);
    assert_int_equal(membership_follow(&m, &m.ensemble), 0);
    membership_fini(&m);
    assert_int_equal(membership_init(&m, new), 0);
    assert_int_equal(m.ensemble.active->voter_count, 3);
    assert_int_equal(m.ensemble.active->version, 0x500000000);
    assert_string_equal(m.ensemble.active->servers[0].addresses[0].host, "z");
    assert_true(ensemble_wants_news(&m.ensemble));
    membership_fini(&m);
    assert_int_equal(membership_init(&m, old), 0);
    assert_false(ensemble_wants_news(&m.ensemble));
    membership_fini(&m);
    quorum_config_unref(in_force);
    config_free(new);
    config_free(old);
}

/* It has promised to ask both. */
static void test_D2_who_has_seen_other_members_knows_them_after_a_restart(void **state)
{
    (void)state;
    struct membership m;
    struct config *cfg = parse(three_members);
    struct config *next = parse(five_members);
    set_myid("1\n");
    assert_int_equal(membership_init(&m, cfg), 0);
    struct quorum_config *in_force = quorum_config_derive(cfg->members, NULL, 0x600000000, true);
    struct quorum_config *seen = quorum_config_derive(next->members, NULL, 0x700000000, true);
    ensemble_replace_active(&m.ensemble, in_force);
    ensemble_see(&m.ensemble, seen);
    assert_int_equal(membership_follow(&m, &m.ensemble), 0);
    membership_fini(&m);
    assert_int_equal(membership_init(&m, cfg), 0);
    assert_true(ensemble_is_pending(&m.ensemble));
    assert_int_equal(m.ensemble.last_seen->voter_count, 5);
    assert_int_equal(member_record_remove(&fsops_posix, m.record_dir), 0);
    membership_fini(&m);
    quorum_config_unref(seen);
    quorum_config_unref(in_force);
    config_free(next);
    config_free(cfg);
}

/* Leaves the record of server 1 in an ensemble with these lines. */
static void record_members(const char *servers)
{
    struct ensemble e;
    struct config *cfg = parse(servers);
    struct quorum_config *in_force = quorum_config_derive(cfg->members, NULL, 0x500000000, true);
    char *record_dir = xasprintf("%s/version-2", dir);
    mkdir(record_dir, 0700);
    ensemble_init(&e, 1, in_force, NULL);
    assert_int_equal(member_record_save(&fsops_posix, record_dir, &e), 0);
    ensemble_fini(&e);
    free(record_dir);
    quorum_config_unref(in_force);
    config_free(cfg);
}

static void remove_record(void)
{
    char *record_dir = xasprintf("%s/version-2", dir);
    assert_int_equal(member_record_remove(&fsops_posix, record_dir), 0);
    free(record_dir);
}

static void test_F18_a_member_does_not_start_as_the_only_voter(void **state)
{
    (void)state;
    static const char one_voter[] = "server.1=a:1:2\nserver.2=b:1:2:observer\n";
    static const char other_voter[] = "server.1=a:1:2:observer\nserver.2=b:1:2\n";
    static const struct {
        const char *recorded;
        const char *lines;
        bool is_refused;
    } cases[] = {
        { three_members, "", true },
        { three_members, "server.1=a:1:2\n", true },
        { three_members, "server.1=respelled:1:2\n", true },
        { three_members, "server.1=respelled:1:2\nstandaloneEnabled=false\n", true },
        { three_members, "server.1=a:1:2\nstandaloneEnabled=false\n", true },
        { other_voter, "", true },
        { three_members, three_members, false },
        { three_members, five_members, false },
        { three_members, "server.1=a:1:2\nserver.2=b:1:2\n", false },
        { three_members, "server.1=a:1:2\nserver.2=b:1:2:observer\nstandaloneEnabled=false\n",
          false },
        { one_voter, "", false },
        { one_voter, "server.1=a:1:2\n", false },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        record_members(cases[i].recorded);
        assert_int_equal(init(cases[i].lines, "1"), cases[i].is_refused ? -EINVAL : 0);
        remove_record();
        assert_int_equal(init(cases[i].lines, "1"), 0);
    }
}

/* The record is ignored here, because it has none of the addresses of the lines. */
static void test_F18_new_weights_do_not_make_a_member_a_quorum(void **state)
{
    (void)state;
    static const char weighted[] = "server.1=x:1:2\nserver.2=y:1:2\nserver.3=z:1:2\ngroup.1=1:2:3\n"
                                   "weight.1=3\n";
    record_members(three_members);
    assert_int_equal(init(weighted, "1"), -EINVAL);
    assert_int_equal(init(weighted, "2"), 0);
    record_members(weighted);
    assert_int_equal(init(weighted, "1"), 0);
    remove_record();
    assert_int_equal(init(weighted, "1"), 0);
}

static void add_to_record(const char *line)
{
    char *path = xasprintf("%s/version-2/members", dir);
    FILE *f = fopen(path, "a");
    assert_non_null(f);
    assert_true(fputs(line, f) >= 0);
    assert_int_equal(fclose(f), 0);
    free(path);
}

static void test_F18_a_stored_fork_starts_only_while_it_is_alone(void **state)
{
    (void)state;
    static const char one[] = "server.1=a:1:2\nstandaloneEnabled=false\n";
    static const struct {
        const char *line;
        int alone;
        int with_others;
    } cases[] = {
        { "#fork=1,1,1,40000000a,abc,64,0,0,0,0,0\n", 0, -EINVAL },
        { "#fork=1,2,1,40000000a,abc,64,0,0,0,0,0\n", 0, -EINVAL },
        { "#fork=1,3,1,40000000a,abc,64,0,0,0,0,0\n", 0, 0 },
        { "#yielded=1\n", -EINVAL, -EINVAL },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        record_members(one);
        add_to_record(cases[i].line);
        assert_int_equal(init(one, "1"), cases[i].alone);
        assert_int_equal(init(three_members, "1"), cases[i].with_others);
        remove_record();
    }
}

static void test_F10_a_forced_standalone_server_remembers_its_first_tree(void **state)
{
    (void)state;
    struct membership m;
    struct config *alone = parse("");
    struct config *grown = parse(three_members);
    struct data_tree *tree = data_tree_new(&(struct data_tree_config){ 0 });
    char *record_dir = xasprintf("%s/version-2", dir);
    set_myid("1");
    record_members(three_members);
    assert_int_equal(member_record_force_alone(&fsops_posix, record_dir, true, 100), 0);
    for (int64_t zxid = 7; zxid <= 8; zxid++) {
        tree->last_zxid = zxid;
        assert_int_equal(membership_init(&m, zxid == 7 ? alone : grown), 0);
        assert_int_equal(membership_take_recovered(&m, tree, zxid), 0);
        if (zxid == 8) {
            assert_int_equal(m.ensemble.active->server_count, 1);
            assert_int_equal(m.ensemble.active->version, 0x6400000000);
            assert_true(m.ensemble.departure.state == DEPARTURE_MEASURED);
            assert_int_equal(m.ensemble.departure.zxid, 7);
        }
        membership_fini(&m);
    }
    remove_record();
    char *epoch_path = xasprintf("%s/acceptedEpoch", record_dir);
    unlink(epoch_path);
    free(epoch_path);
    free(record_dir);
    data_tree_free(tree);
    config_free(grown);
    config_free(alone);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_E7_members_are_compared_by_the_text_which_is_apaches),
        cmocka_unit_test(test_one_server_is_alone_and_needs_no_myid),
        cmocka_unit_test(test_what_cannot_be_is_refused),
        cmocka_unit_test(test_F1_a_new_zoo_cfg_does_not_make_others_members),
        cmocka_unit_test(test_D2_who_has_seen_other_members_knows_them_after_a_restart),
        cmocka_unit_test(test_F18_a_member_does_not_start_as_the_only_voter),
        cmocka_unit_test(test_F18_new_weights_do_not_make_a_member_a_quorum),
        cmocka_unit_test(test_F18_a_stored_fork_starts_only_while_it_is_alone),
        cmocka_unit_test(test_F10_a_forced_standalone_server_remembers_its_first_tree),
    };
    return cmocka_run_group_tests(tests, make_dir, remove_dir);
}
