/* SPDX-License-Identifier: Apache-2.0 */
/* Expected texts are captures of an Apache 3.8.0 server, with our version in their place. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/version.h"
#include "server/admin/environment.h"
#include "server/admin/fourletter.h"
#include "server/admin/monitor.h"
#include "server/tree/digest_log.h"

#define VERSION "3.8.0-zkfs-" ZKFS_VERSION_WORD ", built on " ZKFS_VERSION_DATE " 00:00 UTC"

struct fixture {
    struct config cfg;
    struct server_view view;
    struct server_lists lists;
};

static void add_connections(struct server_lists *lists)
{
    const struct connection_view connections[] = {
        {
            .address = "127.0.0.1:32810",
            .is_reading = true,
            .expires_ms = 39000,
            .received = 5,
            .sent = 5,
            .session_id = 0x100002098b10009,
            .last_op = "GETD",
            .established_wall_ms = 1795400281646,
            .session_timeout_ms = 30000,
            .last_cxid = 4,
            .last_zxid = 0x4a,
            .last_response_ms = 2142145,
            .latency_ms_max = 1,
        },
        {
            .address = "[0:0:0:0:0:0:0:1]:32824",
            .expires_ms = 9000,
            .received = 1,
            .last_op = "NA",
            .last_cxid = -1,
        },
    };
    buf_append(&lists->connections, connections, sizeof(connections));
}

static void add_sessions(struct server_lists *lists)
{
    static const struct session_view sessions[] = {
        { 0x100002098b10005, 10000, false, 22000 },
        { 0x100002098b10002, 10000, false, 12000 },
        { 0x100002098b10004, 20000, false, 22000 },
        { 0x100002098b1000b, 4000, true, 12000 },
    };
    buf_append(&lists->sessions, sessions, sizeof(sessions));
}

static void add_paths(struct path_list *list, int64_t session_id, const char *const *paths)
{
    for (; *paths; paths++) {
        path_list_add(list, session_id, slice_of_str(*paths));
    }
}

static void fixture_init(struct fixture *f)
{
    memset(f, 0, sizeof(*f));
    f->cfg.fourletter_whitelist = (char *)"*";
    f->cfg.data_dir = (char *)"/nonexistent/data";
    f->cfg.log_dir = (char *)"/nonexistent/log";
    f->cfg.tick_time_ms = 2000;
    f->cfg.client_cnxns_max = 60;
    f->cfg.session_timeout_ms_min = 4000;
    f->cfg.session_timeout_ms_max = 40000;
    f->cfg.client_port_backlog = -1;
    f->view = (struct server_view){
        .is_serving = true,
        .mode = "standalone",
        .client_port = 21810,
        .secure_client_port = -1,
        .last_zxid = 0x4a,
        .znode_count = 21,
        .connection_count = 3,
        .packets_received = 133,
        .packets_sent = 146,
        .latency_ms_max = 8,
        .latency_ms_sum = 155,
        .latency_count = 122,
        .data_watch_connections = 2,
        .data_watch_paths = 2,
        .data_watch_count = 3,
    };
    f->lists.wall_ms = 1795400277000; /* Mon Nov 23 02:17:57 UTC 2026 */
    add_connections(&f->lists);
    add_sessions(&f->lists);
    add_paths(&f->lists.ephemerals, 0x100002098b10009, (const char *[]){ "/eph2", "/eph1", NULL });
    add_paths(&f->lists.watches, 0x100002098b1000a, (const char *[]){ "/a", NULL });
    add_paths(&f->lists.watches, 0x100002098b10009, (const char *[]){ "/m1", "/a", NULL });
}

static void fixture_fini(struct fixture *f)
{
    server_lists_fini(&f->lists);
}

static char *answer(struct fixture *f, const char *word)
{
    struct buf out = BUF_EMPTY;
    fourletter_answer((const uint8_t *)word, &f->cfg, &f->view, &f->lists, &out);
    return buf_take_str(&out);
}

static void expect(struct fixture *f, const char *word, const char *expected)
{
    char *got = answer(f, word);
    assert_string_equal(got, expected);
    free(got);
}

#define FIGURES                                                                                    \
    "Latency min/avg/max: 0/1.2705/8\nReceived: 133\nSent: 146\nConnections: 3\n"                  \
    "Outstanding: 0\nZxid: 0x4a\nMode: standalone\nNode count: 22\n"

/* Clients take the answer to srvr apart. */
static void test_version_is_one_word(void **state)
{
    (void)state;
    static const char known[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.-";
    assert_int_equal(strspn(ZKFS_VERSION_WORD, known), strlen(ZKFS_VERSION_WORD));
}

static void test_forms(void **state)
{
    (void)state;
    struct fixture f;
    fixture_init(&f);
    expect(&f, "ruok", "imok");
    expect(&f, "isro", "rw");
    expect(&f, "srvr", "Zookeeper version: " VERSION "\n" FIGURES);
    expect(&f, "stat",
           "Zookeeper version: " VERSION "\nClients:\n"
           " /127.0.0.1:32810[1](queued=0,recved=5,sent=5)\n"
           " /[0:0:0:0:0:0:0:1]:32824[0](queued=0,recved=1,sent=0)\n\n" FIGURES);
    expect(&f, "cons",
           " /127.0.0.1:32810[1](queued=0,recved=5,sent=5,sid=0x100002098b10009,lop=GETD,"
           "est=1795400281646,to=30000,lcxid=0x4,lzxid=0x4a,lresp=2142145,llat=0,minlat=0,avglat=0,"
           "maxlat=1)\n"
           " /[0:0:0:0:0:0:0:1]:32824[0](queued=0,recved=1,sent=0)\n\n");
    expect(&f, "conf",
           "clientPort=21810\nsecureClientPort=-1\ndataDir=/nonexistent/data/version-2\n"
           "dataDirSize=0\ndataLogDir=/nonexistent/log/version-2\ndataLogSize=0\ntickTime=2000\n"
           "maxClientCnxns=60\nminSessionTimeout=4000\nmaxSessionTimeout=40000\n"
           "clientPortListenBacklog=-1\nserverId=0\n");
    expect(&f, "wchs", "2 connections watching 2 paths\nTotal watches:3\n");
    expect(&f, "dirs", "datadir_size: 0\nlogdir_size: 0\n");
    fixture_fini(&f);
}

/* Sets are counted without the empty ones that Apache keeps for a while. */
static void test_dump(void **state)
{
    (void)state;
    struct fixture f;
    fixture_init(&f);
#define REST                                                                                       \
    "ephemeral nodes dump:\nSessions with Ephemerals (1):\n0x100002098b10009:\n"                   \
    "\t/eph1\n\t/eph2\nConnections dump:\nConnections Sets (2)/(2):\n"                             \
    "1 expire at Mon Nov 23 02:18:07 UTC 2026:\n"                                                  \
    "\tip: /[0:0:0:0:0:0:0:1]:32824 sessionId: 0x0\n"                                              \
    "1 expire at Mon Nov 23 02:18:37 UTC 2026:\n"                                                  \
    "\tip: /127.0.0.1:32810 sessionId: 0x100002098b10009\n"
#define SESSIONS                                                                                   \
    "Session Sets (2)/(3):\n1 expire at Mon Nov 23 02:18:09 UTC 2026:\n\t0x100002098b10002\n"      \
    "2 expire at Mon Nov 23 02:18:19 UTC 2026:\n\t0x100002098b10004\n\t0x100002098b10005\n"
#define LOCAL                                                                                      \
    "Local Session Sets (1)/(1):\n1 expire at Mon Nov 23 02:18:09 UTC 2026:\n"                     \
    "\t0x100002098b1000b\n"
    f.view.expires_sessions = true;
    expect(&f, "dump", "SessionTracker dump:\n" SESSIONS REST);
    f.view.has_local_sessions = true;
    expect(&f, "dump", "SessionTracker dump:\n" LOCAL "Global " SESSIONS REST);
    f.view.expires_sessions = false;
    expect(&f, "dump",
           "SessionTracker dump:\n" LOCAL "Global Sessions(3):\n0x100002098b10002\t10000ms\n"
           "0x100002098b10004\t20000ms\n0x100002098b10005\t10000ms\n" REST);
    fixture_fini(&f);
}

static void test_watches(void **state)
{
    (void)state;
    struct fixture f;
    fixture_init(&f);
    expect(&f, "wchc", "0x100002098b10009\n\t/a\n\t/m1\n0x100002098b1000a\n\t/a\n\n");
    expect(&f, "wchp",
           "/a\n\t0x100002098b10009\n\t0x100002098b1000a\n/m1\n\t0x100002098b10009\n\n");
    fixture_fini(&f);
}

static void test_hash(void **state)
{
    (void)state;
    static const struct zxid_digest digests[] = { { 0x80, 17 }, { 0x100000080, (uint64_t)-2 } };
    struct fixture f;
    fixture_init(&f);
    expect(&f, "hash", "\n");
    buf_append(&f.lists.digests, digests, sizeof(digests));
    expect(&f, "hash", "80: 17\n100000080: -2\n");
    fixture_fini(&f);
}

static struct fourletter_plan plan(const struct fixture *f, const char *word)
{
    return fourletter_plan((const uint8_t *)word, &f->cfg, &f->view);
}

static void test_plans(void **state)
{
    (void)state;
    struct fixture f;
    fixture_init(&f);
    f.view.trace_mask = 306;
    expect(&f, "crst", "Connection stats reset.\n");
    expect(&f, "srst", "Server stats reset.\n");
    expect(&f, "gtmk", "306");
    expect(&f, "stmk", "306");
    assert_int_equal(plan(&f, "crst").action, ACT_RESET_CONNECTIONS);
    assert_int_equal(plan(&f, "srst").action, ACT_RESET_SERVER);
    assert_int_equal(plan(&f, "wchp").wanted, LIST_WATCHES);
    assert_false(plan(&f, "ruok").is_slow);
    assert_true(plan(&f, "mntr").is_slow);
    f.cfg.fourletter_whitelist = (char *)"srvr";
    expect(&f, "srst", "srst is not executed because it is not in the whitelist.\n");
    assert_int_equal(plan(&f, "srst").action, ACT_NOT);
    assert_int_equal(plan(&f, "wchp").wanted, 0);
    f.cfg.fourletter_whitelist = (char *)"*";
    f.view.is_serving = false;
    assert_int_equal(plan(&f, "crst").action, ACT_NOT);
    fixture_fini(&f);
}

static void test_whitelist(void **state)
{
    (void)state;
    static const struct {
        const char *whitelist;
        bool allows_ruok;
    } cases[] = {
        { "*", true },           { " * ", true }, { "ruok", true },    { "srvr, ruok ,isro", true },
        { "srvr,ruok2", false }, { "", false },   { NULL, false },     { "srvr", false },
        { "ruo", false },        { "**", false }, { ",,ruok,", true }, { "stat,*", true },
    };
    struct fixture f;
    fixture_init(&f);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        f.cfg.fourletter_whitelist = (char *)cases[i].whitelist;
        expect(&f, "ruok",
               cases[i].allows_ruok ? "imok"
                                    : "ruok is not executed because it is not in the whitelist.\n");
        char *srvr = answer(&f, "srvr");
        assert_null(strstr(srvr, "whitelist"));
        free(srvr);
    }
    fixture_fini(&f);
}

static void test_words_are_told_from_lengths(void **state)
{
    (void)state;
    assert_true(fourletter_is_word((const uint8_t *)"mntr"));
    assert_true(fourletter_is_word((const uint8_t *)"wchp"));
    assert_false(fourletter_is_word((const uint8_t *)"RUOK"));
    assert_false(fourletter_is_word((const uint8_t *)"\0\0\0\x2d"));
}

static void test_while_not_serving(void **state)
{
    (void)state;
    struct fixture f;
    fixture_init(&f);
    f.view.is_serving = false;
    static const char text[] = "This ZooKeeper instance is not currently serving requests\n";
    expect(&f, "srvr", text);
    expect(&f, "mntr", text);
    expect(&f, "isro", "null");
    expect(&f, "ruok", "imok");
    fixture_fini(&f);
}

static void test_read_only(void **state)
{
    (void)state;
    struct fixture f;
    fixture_init(&f);
    f.view.is_read_only = true;
    f.view.mode = "read-only";
    expect(&f, "isro", "ro");
    f.cfg.fourletter_whitelist = (char *)"srvr";
    f.cfg.read_only_enabled = true; /* clients of one such server ask the others */
    expect(&f, "isro", "ro");
    f.cfg.read_only_enabled = false;
    expect(&f, "isro", "isro is not executed because it is not in the whitelist.\n");
    char *got = answer(&f, "srvr");
    assert_non_null(strstr(got, "\nREAD-ONLY mode; serving only read-only clients\nLatency"));
    free(got);
    fixture_fini(&f);
}

/* The keys that monitoring tools rely on, in the form key, tab, value. */
static void test_mntr(void **state)
{
    (void)state;
    static const char *const lines[] = {
        "zk_version\t" VERSION "\n",
        "zk_server_state\tstandalone\n",
        "zk_avg_latency\t1.2705\n",
        "zk_min_latency\t0\n",
        "zk_max_latency\t8\n",
        "zk_packets_received\t133\n",
        "zk_packets_sent\t146\n",
        "zk_num_alive_connections\t3\n",
        "zk_outstanding_requests\t0\n",
        "zk_znode_count\t22\n",
        "zk_watch_count\t7\n",
        "zk_ephemerals_count\t2\n",
        "zk_approximate_data_size\t163\n",
        "zk_uptime\t6208\n",
        "zk_global_sessions\t9\n",
        "zk_local_sessions\t0\n",
        "zk_avg_fsynctime\t0.0405\n",
        "zk_cnt_fsynctime\t74\n",
        "zk_p50_updatelatency\t2\n",
        "zk_p999_updatelatency\t40\n",
    };
    struct fixture f;
    fixture_init(&f);
    f.view.watch_count = 7;
    f.view.ephemeral_count = 2;
    f.view.data_bytes = 162;
    f.view.uptime_ms = 6208;
    f.view.session_count = 9;
    f.view.fsyncs = (struct times_view){ .count = 74, .ms_sum = 3 };
    f.view.updates.ms_at[SUMMARY_P50] = 2;
    f.view.updates.ms_at[SUMMARY_P999] = 40;
    char *got = answer(&f, "mntr");
    assert_null(strstr(got, "p50_fsynctime")); /* Apache has none either */
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        if (!strstr(got, lines[i])) {
            fail_msg("no line %s in\n%s", lines[i], got);
        }
    }
    long long open_fds = 0;
    long long fds_max = 0;
    assert_int_equal(
        sscanf(strstr(got, "zk_open_file"), "zk_open_file_descriptor_count %lld", &open_fds), 1);
    assert_int_equal(
        sscanf(strstr(got, "zk_max_file"), "zk_max_file_descriptor_count %lld", &fds_max), 1);
    assert_true(open_fds >= 1 && open_fds < fds_max);
    free(got);
    fixture_fini(&f);
}

static void test_requests_are_counted_by_kind(void **state)
{
    (void)state;
    struct fixture f;
    fixture_init(&f);
    f.view.answered[op_place(OP_CREATE)] = 2;
    f.view.answered[op_place(OP_CREATE_TTL)] = 3;
    f.view.answered[op_place(OP_CLOSE_SESSION)] = 4;
    f.view.answered[op_place(OP_WHO_AM_I)] = 5;
    f.view.answered[op_place(999)] = 6;
    f.view.ttl_created_count = 7;
    char *got = answer(&f, "mntr");
    assert_non_null(strstr(got, "\nzk_op_count_create\t5\n"));
    assert_non_null(strstr(got, "\nzk_op_count_close_session\t4\n"));
    assert_non_null(strstr(got, "\nzk_op_count_who_am_i\t5\n"));
    assert_non_null(strstr(got, "\nzk_op_count_total\t14\n"));
    assert_non_null(strstr(got, "\nzk_ttl_node_created_count\t7\n"));
    free(got);
    fixture_fini(&f);
}

/* Scripts read that much of the answer, whatever the server's figures are. */
static void test_mntr_begins_with_what_scripts_read(void **state)
{
    (void)state;
    enum { READ_BYTES = 2048 };
    static const char *const keys[] = {
        "version",
        "server_state",
        "avg_latency",
        "min_latency",
        "max_latency",
        "packets_received",
        "packets_sent",
        "num_alive_connections",
        "outstanding_requests",
        "znode_count",
        "watch_count",
        "ephemerals_count",
        "approximate_data_size",
        "open_file_descriptor_count",
        "max_file_descriptor_count",
        "followers",
        "synced_followers",
        "pending_syncs",
        "quorum_size",
        "uptime",
        "global_sessions",
    };
    struct fixture f;
    fixture_init(&f);
    f.view.has_ensemble = true;
    f.view.ensemble = (struct ensemble_view){ .is_leading = true,
                                              .peer_state = "leading - broadcast",
                                              .observer_master_sid = 1000000,
                                              .leader_uptime_ms = INT64_MAX };
    f.view.packets_received = f.view.packets_sent = f.view.data_bytes = INT64_MAX / 2;
    f.view.bytes_received = f.view.bytes_sent = f.view.uptime_ms = INT64_MAX / 2;
    char *got = answer(&f, "mntr");
    assert_true(strlen(got) > READ_BYTES);
    got[READ_BYTES] = '\0';
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        char line[64];
        snprintf(line, sizeof(line), "\nzk_%s\t", keys[i]);
        if (!strstr(got, line + (i == 0))) {
            fail_msg("no %s in\n%s", keys[i], got);
        }
    }
    free(got);
    fixture_fini(&f);
}

/* What Zabbix' template "Zookeeper by HTTP" asks each server for, also one that is alone. */
static void test_a_server_alone_has_the_figures_of_members(void **state)
{
    (void)state;
    static const char *const keys[] = {
        "commit_count",          "diff_count",          "snap_count",
        "looking_count",         "revalidate_count",    "avg_election_time",
        "cnt_election_time",     "avg_fsynctime",       "avg_snapshottime",
        "connection_drop_count", "connection_rejected", "connection_revalidate_count",
        "bytes_received_count",  "restore_error_count", "avg_restore_time",
        "snapshot_error_count",
    };
    struct fixture f;
    fixture_init(&f);
    char *got = answer(&f, "mntr");
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        char line[64];
        snprintf(line, sizeof(line), "\nzk_%s\t0", keys[i]);
        if (!strstr(got, line)) {
            fail_msg("no %s in\n%s", keys[i], got);
        }
    }
    free(got);
    fixture_fini(&f);
}

/* kazoo and Curator read the version from here. */
static void test_envi(void **state)
{
    (void)state;
    struct fixture f;
    fixture_init(&f);
    char *got = answer(&f, "envi");
    static const char start[] = "Environment:\nzookeeper.version=" VERSION "\nhost.name=";
    assert_memory_equal(got, start, strlen(start));
    assert_non_null(strstr(got, "\nos.name=Linux\n"));
    assert_non_null(strstr(got, "\nuser.dir=/"));
    free(got);
    fixture_fini(&f);
}

/* As Java prints a double rounded half up to four places, but never with an exponent. */
static void test_ratio(void **state)
{
    (void)state;
    static const struct {
        int64_t sum;
        int64_t count;
        const char *text;
    } cases[] = {
        { 0, 0, "0.0" },
        { 0, 5, "0.0" },
        { 6, 2, "3.0" },
        { 1, 3, "0.3333" },
        { 2, 3, "0.6667" },
        { 1, 20000, "0.0001" },
        { 1, 100000, "0.0" },
        { 30, 3, "10.0" },
        { 1, 8, "0.125" },
        { 100, 1, "100.0" },
        { INT64_MAX, INT64_MAX, "1.0" },
        { 7, 10000, "0.0007" },
        { 10, 10000, "0.001" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buf out = BUF_EMPTY;
        monitor_print_ratio(cases[i].sum, cases[i].count, &out);
        char *got = buf_take_str(&out);
        assert_string_equal(got, cases[i].text);
        free(got);
    }
}

static void test_dir_bytes(void **state)
{
    (void)state;
    char dir[] = "/tmp/test_fourletter.XXXXXX";
    assert_non_null(mkdtemp(dir));
    char path[128];
    snprintf(path, sizeof(path), "%s/version-2", dir);
    assert_int_equal(mkdir(path, 0700), 0);
    snprintf(path, sizeof(path), "%s/version-2/log.1", dir);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs("12345", file);
    fclose(file);
    assert_int_equal(environment_dir_bytes(dir), 5);
    unlink(path);
    snprintf(path, sizeof(path), "%s/version-2", dir);
    rmdir(path);
    assert_int_equal(environment_dir_bytes(dir), 0);
    rmdir(dir);
}

int main(void)
{
    setenv("TZ", "UTC", 1);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_version_is_one_word),
        cmocka_unit_test(test_forms),
        cmocka_unit_test(test_dump),
        cmocka_unit_test(test_watches),
        cmocka_unit_test(test_hash),
        cmocka_unit_test(test_plans),
        cmocka_unit_test(test_whitelist),
        cmocka_unit_test(test_words_are_told_from_lengths),
        cmocka_unit_test(test_while_not_serving),
        cmocka_unit_test(test_read_only),
        cmocka_unit_test(test_mntr),
        cmocka_unit_test(test_requests_are_counted_by_kind),
        cmocka_unit_test(test_mntr_begins_with_what_scripts_read),
        cmocka_unit_test(test_a_server_alone_has_the_figures_of_members),
        cmocka_unit_test(test_envi),
        cmocka_unit_test(test_ratio),
        cmocka_unit_test(test_dir_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
