/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "ctl/core/audit.h"

#define OURS    "Zookeeper version: 3.9.3-zkfs-0.7.0, built on"
#define APACHES "Zookeeper version: 3.8.0-5a02a05, built on"

/* The first line with a key counts, so the facts of a test override these. */
static const char safe[] = "version 0.7.0\nhosts zk1:2181,zk2:2181/app\nfollow_members 1\n"
                           "acl auth::cdrwa\nsample_done 1\nsampled 1\nfuture_key 1\n";

static const struct audit_input nearby = { .version = "0.7.0",
                                           .shares_network = true,
                                           .shares_resolver = true };

/* Asserts the number of findings, and that the output contains the text. */
static void expect_with(struct audit_input in, const char *facts, size_t count, const char *text)
{
    const struct findings_checks checks = { audit_names, AUDIT_CHECK_COUNT, 0 };
    char *all = xasprintf("%s\n%s", facts, safe);
    struct findings f;
    struct buf out = BUF_EMPTY;
    in.facts = all;
    findings_init(&f, &checks, "m");
    findings_set_level(&f, in.level);
    audit_run(&in, &f);
    findings_print_text(&f, &out);
    char *printed = buf_take_str(&out);
    if (findings_count(&f) != count || !strstr(printed, text)) {
        fail_msg("expected %zu findings and \"%s\" in:\n%s", count, text, printed);
    }
    free(printed);
    findings_fini(&f);
    free(all);
}

static void expect(const char *facts, const char *finding)
{
    expect_with(nearby, facts, finding != NULL,
                finding ? finding : "m: no findings; zkfs 0.7.0; sampled 1 znode\n");
}

static void test_events(void **state)
{
    (void)state;
    expect("events_failed 2\nevents_raised 0", NULL);
    expect("events_failed 18\nevents_raised 593", NULL);
    expect("events_failed 3\nevents_raised 3", NULL);
    expect("events_failed 3\nevents_raised 2", "no-events: the mount has failed to raise 3 of 5");
}

static void test_read_mode(void **state)
{
    (void)state;
    expect("page_cache 1\npage_cache_requested 1", NULL);
    expect("page_cache 1\npage_cache_requested 0", "mixed-reads");
}

static void test_disk_cache(void **state)
{
    (void)state;
    expect("cache_max 1000\ncache_bytes 900", NULL);
    expect("cache_max 1000\ncache_bytes 901", "disk-cache");
}

static void test_release(void **state)
{
    (void)state;
    expect("version 0.6.9", "old-daemon: the daemon is of release 0.6.9");
    expect("version 0.6.0+20270102.gabc", "old-daemon");
    expect_with(nearby, "version 0.10.0", 0, "zkfs 0.10.0");
    expect_with(nearby, "version 0.7.0+20270102.gabc", 0, "no findings");
}

static void test_one_server(void **state)
{
    (void)state;
#define OTHER "\nmember server.2=zk2:2888:3888:participant"
    expect("hosts zk1:2181\nmember server.1=ZK1.example.com:2888:3888" OTHER, "one-server");
    expect("hosts zk1.lan:2181\nmember server.1=zk1:2888:3888;2181" OTHER, "one-server");
    expect("hosts [fd00::1]:2181\nmember server.1=[fd00::1]:2888:3888" OTHER, "one-server");
    expect("hosts zk1:2181\nmember server.1=zk1:2888:3888" OTHER ";0.0.0.0:2181", NULL);
    expect("hosts zk1:2181\nmember server.1=zk1:2888:3888", NULL);
    expect("hosts zk1:2181\nmember server.1=zk10:2888:3888" OTHER, NULL);
    /* The Helm chart's service, with server.hideMembers. */
    expect("hosts zk.default.svc:2181\nmember server.1=zk-0.zk-members:2888:3888" OTHER, NULL);
}

static void expect_of_servers(struct audit_server first, struct audit_server second,
                              const char *facts, size_t count, const char *text)
{
    const struct audit_server servers[] = { first, second };
    struct audit_input in = nearby;
    in.servers = servers;
    in.server_count = 2;
    in.shares_resolver = !strstr(facts, "elsewhere");
    expect_with(in, facts, count, text);
}

static void test_servers(void **state)
{
    (void)state;
    const struct audit_server ours = { "a", AUDIT_CONNECTED, "", OURS };
    const struct audit_server apaches = { "b", AUDIT_CONNECTED, "", APACHES };
    const struct audit_server silent = { "c", AUDIT_CONNECTED, "", "" };
    const struct audit_server mistyped = { "d", AUDIT_UNRESOLVED, "no such name", "" };
    const struct audit_server electing = { "e", AUDIT_CONNECTED, "",
                                           "This ZooKeeper instance is not currently serving" };
    expect_of_servers(ours, mistyped, "", 1, "d does not resolve: no such name");
    expect_of_servers(ours, mistyped, "elsewhere", 0, "not checked: unusable-server (d does not");
    expect_of_servers(ours, electing, "", 1, "e is running, but does not serve");
    expect_of_servers(ours, silent, "", 1, "c accepts connections, but");
    expect_of_servers(silent, silent, "", 0, "(c does not answer srvr)");
    expect_of_servers(ours, ours, "posix 1", 0, "znode\n");
    expect_of_servers(ours, apaches, "posix 1", 1, "posix-on-apache: b is");
    expect_of_servers(silent, silent, "posix 1\ntls 1", 0, "posix-on-apache (zkfsctl cannot");
    expect_of_servers(silent, silent, "tls 1", 0, "checked: separate-servers and unusable-server");
}

static void test_remedies_do_no_harm(void **state)
{
    (void)state;
    const struct audit_server apaches = { "b", AUDIT_CONNECTED, "", "Zookeeper version: 3.8.0" };
    expect_of_servers(apaches, apaches, "posix 1", 1, "remedy: add ro");
    expect_of_servers(apaches, apaches, "posix 1", 1, "which private files do not need");
#define OPEN_ZNODE "open_count 1\nopen_path /a\n"
    expect(OPEN_ZNODE "acl auth::cdrwa", "`setAcl /app/a auth::cdrwa`; -R includes");
    expect(OPEN_ZNODE "acl auth:app:PASSWORD:cdrwa", "`setAcl /app/a ACL`");
    expect(OPEN_ZNODE "acl auth::cdrwa,digest:reader:HASH:r", "`setAcl /app/a ACL`");
    expect("open_count 1\nopen_path /\nhosts a,b\nacl auth::cdrwa", "`setAcl / auth::cdrwa`\n");
}

static struct audit_input strictly(void)
{
    struct audit_input in = nearby;
    in.level = FINDINGS_STRICT;
    in.now_s = 1000;
    return in;
}

static void test_leaders_of_different_epochs(void **state)
{
    (void)state;
    const struct member_state old = { .role = MEMBER_LEADER, .zxid = 0x100000005 };
    const struct member_state new = { .role = MEMBER_LEADER, .zxid = 0x200000000 };
    const struct audit_pair pair = { { "a", "b" }, { old, new, old, new } };
    struct audit_input in = strictly();
    in.pairs = &pair;
    in.pair_count = 1;
    expect_with(in, "", 1, "separate-servers: a and b both lead");
    in.level = FINDINGS_PLAIN;
    expect_with(in, "", 0, "not checked: separate-servers (a and b both lead");
}

static void test_certificate(void **state)
{
    (void)state;
#define CERTIFICATE "login 0\nread_only 1\ntls 1\ncertificate_expiry "
    expect_with(strictly(), CERTIFICATE "2593001", 0, "znode\n");
    expect_with(strictly(), CERTIFICATE "2593000", 1, "expires within 30 days");
    expect_with(strictly(), CERTIFICATE "1000", 1, "has expired");
    expect_with(strictly(), CERTIFICATE "0", 0, "not checked: expiring-certificate");
    expect(CERTIFICATE "1000", NULL);
}

static void test_login(void **state)
{
    (void)state;
    struct audit_input in = strictly();
    expect_with(in, "login 1", 0, "znode\n");
    in.unlocated_host = "zk2";
    expect_with(in, "login 1", 0, "not checked: cleartext-login (the address of zk2");
    in.remote_host = "zk1";
    expect_with(in, "login 1", 1, "cleartext-login: the mount's login and data travel to zk1");
    expect_with(in, "login 0", 0, "znode\n");
    expect_with(in, "login 1\ntls 1", 0, "no findings");
}

static void test_sample(void **state)
{
    (void)state;
#define LARGE "login 0\nlarge_count 2\nlarge_path /big\n"
    expect_with(strictly(), LARGE, 1, "empty-sample: big is too large");
    expect_with(strictly(), LARGE "read_only 1", 0, "no findings");
    expect_with(strictly(), LARGE "acl world:anyone:cdrwa", 0, "no findings");
    expect_with(strictly(), "sampled 0", 1, "the top directory is missing");
    expect_with(strictly(), "sampled 0\nsample_done 0", 1, "could not read from a server");
}

static void test_strict_checks_that_cannot_be_run(void **state)
{
    (void)state;
    struct audit_input in = strictly();
    expect_with(in, "login 0\nunread_root /", 0, "open-root (the mount cannot read the ACL of /)");
    in.shares_resolver = false;
    expect_with(in, "login 0\nsecret jaas=/j", 0, "readable-secret (the daemon is in another");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_events),
        cmocka_unit_test(test_read_mode),
        cmocka_unit_test(test_disk_cache),
        cmocka_unit_test(test_release),
        cmocka_unit_test(test_one_server),
        cmocka_unit_test(test_servers),
        cmocka_unit_test(test_remedies_do_no_harm),
        cmocka_unit_test(test_leaders_of_different_epochs),
        cmocka_unit_test(test_certificate),
        cmocka_unit_test(test_login),
        cmocka_unit_test(test_sample),
        cmocka_unit_test(test_strict_checks_that_cannot_be_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
