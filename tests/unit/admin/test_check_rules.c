/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "server/commands/check_rules.h"
#include "server/config/config_doubt.h"

#define THREE "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"
#define KEYS  "ssl.quorum.keyStore.location=/k\nssl.quorum.trustStore.location=/t\n"
#define SAFE  THREE KEYS "sslQuorum=true\n"

enum { NOW_S = 1800000000, DAY_S = 24 * 3600 };

/* Appends the names in one array of the JSON, each with the prefix and a blank. */
static void list_names(struct buf *out, const char *json, const char *array, const char *prefix)
{
    static const char key[] = "{\"name\":\"";
    const char *at = strstr(json, array);
    const char *end = strstr(at, "],\"");
    while ((at = strstr(at, key)) && at < end) {
        at += strlen(key);
        buf_printf(out, "%s%.*s ", prefix, (int)strcspn(at, "\""), at);
    }
}

/* Returns the names of the findings, followed by those of the skipped checks with a "?". */
static char *judge(struct check_facts facts, enum findings_level level)
{
    const struct findings_checks checks = { check_names, CHECK_COUNT, 0 };
    struct findings f;
    findings_init(&f, &checks, "zoo.cfg");
    findings_set_level(&f, level);
    facts.level = level;
    check_rules_apply(&facts, &f);
    struct buf out = BUF_EMPTY;
    findings_print_json(&f, &out);
    findings_fini(&f);
    char *json = buf_take_str(&out);
    struct buf names = BUF_EMPTY;
    list_names(&names, json, "\"findings\":", "");
    list_names(&names, json, "\"not_checked\":", "?");
    free(json);
    return buf_take_str(&names);
}

/* Judges the facts for server.1 of a file with these lines, without and with --strict. */
static void expect(const char *lines, struct check_facts facts, const char *plain,
                   const char *strict)
{
    char *text = xasprintf("dataDir=/d\nclientPort=2181\n%s", lines);
    struct config_report report = { 0 };
    struct config *cfg = config_parse(text, strlen(text), "zoo.cfg", CONFIG_SCOPE_ALL, &report);
    assert_non_null(cfg);
    facts.cfg = cfg;
    facts.self = quorum_config_find(cfg->members, 1);
    char *names = judge(facts, FINDINGS_PLAIN);
    assert_string_equal(names, plain);
    free(names);
    names = judge(facts, FINDINGS_STRICT);
    assert_string_equal(names, strict);
    free(names);
    config_report_fini(&report);
    config_free(cfg);
    free(text);
}

static struct check_facts healthy(void)
{
    return (struct check_facts){
        .now_s = NOW_S,
        .address.listening = LISTENING_POSSIBLE,
        .certificates[CERTIFICATE_QUORUM] = { .path = "/k",
                                              .validity = { 1, NOW_S + 31 * DAY_S, 0, false },
                                              .names_self = true },
        .directories[0] = { .key = "dataDir", .path = "/d", .resolved = (char *)"/d" },
    };
}

/* Asserts which key config_find_mistyped_voter finds in the lines. "" stands for none. */
static void expect_mistyped(const char *lines, const char *key)
{
    char *found = config_find_mistyped_voter(lines, strlen(lines));
    assert_string_equal(found ? found : "", key);
    free(found);
}

static void expect_mistyped_line(const char *key, const char *value, bool is_found)
{
    char *lines = xasprintf("server.9=zk9:2888:3888\n%s=%s\n", key, value);
    expect_mistyped(lines, is_found ? key : "");
    free(lines);
}

static void test_mistyped_keys(void **state)
{
    (void)state;
    static const char *const mistyped[] = { "Server.1", "SERVER.2",  "server1", "server_1",
                                            "sever.1",  "servers.1", "server" };
    for (size_t i = 0; i < sizeof(mistyped) / sizeof(mistyped[0]); i++) {
        expect_mistyped_line(mistyped[i], "zk1:2888:3888;2181", true);
        expect_mistyped_line(mistyped[i], "zk1:2181", false);
    }
    static const char *const others[] = { "server.1", ";server.1", "old.server.1", "spare.1", "" };
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        expect_mistyped_line(others[i], "zk1:2888:3888", false);
    }
}

static void test_mistyped_lines_count_if_they_leave_the_server_alone(void **state)
{
    (void)state;
    expect_mistyped("Server.1=a:1:2\n", "");
    expect_mistyped("Server.1=a:1:2\nServer.2=b:1:2\n", "Server.1");
    expect_mistyped("Server.1=a:1:2\nserver.2=a:3:4\n", "Server.1");
    expect_mistyped("server.1=a:1:2\nServer.1=b:1:2\n", "");
    expect_mistyped("server.1=a:1:2\nServer.2=a:1:2\n", "");
    expect_mistyped("server.1=a:1:2\nServer.2=b:1:2:observer\n", "");
    expect_mistyped("Server.99999999999999999999999=a:1:2\n", "");
    struct check_facts facts = healthy();
    facts.mistyped_voter = (char *)"Server.2";
    expect("server.1=a:1:2\n", facts, "mistyped-member ", "mistyped-member ");
}

static void test_foreign_address_needs_strict(void **state)
{
    (void)state;
    static const char found[] = "foreign-address ";
    static const char skipped[] = "?foreign-address ";
    const struct quorum_server other = { .sid = 2 };
    struct check_facts facts = healthy();
    facts.address = (struct check_address){ .listening = LISTENING_UNKNOWN };
    expect(SAFE, facts, "", skipped);
    facts.address = (struct check_address){ .listening = LISTENING_IMPOSSIBLE };
    expect(SAFE, facts, "", found);
    facts.address = (struct check_address){ .local_member = &other };
    facts.awaits_first_leader = true;
    expect(SAFE, facts, skipped, found);
    expect(SAFE "quorumListenOnAllIPs=true\n", facts, "", "");
    expect("server.1=a:1:2\n", facts, "", "");
}

static void test_certificate_is_rejected_only_where_members_verify_it(void **state)
{
    (void)state;
    static const char found[] = "rejected-certificate ";
    static const char skipped[] = "?rejected-certificate ";
    struct check_facts facts = healthy();
    facts.awaits_first_leader = true;
    facts.certificates[CERTIFICATE_QUORUM].names_self = false;
    expect(SAFE, facts, skipped, found);
    facts.certificates[CERTIFICATE_QUORUM].names_only_others = true;
    struct check_facts excused = facts;
    excused.awaits_first_leader = false;
    expect(SAFE, excused, skipped, found);
    excused = facts;
    excused.address.is_numeric = true;
    expect(SAFE, excused, "", found);
    excused = facts;
    excused.address.is_loopback = true;
    expect(SAFE, excused, "", found);
    expect(SAFE, facts, found, found);
    expect(SAFE "reconfigEnabled=true\n", facts, skipped, found);
    expect(SAFE "server.1=a:1:2:observer\nserver.4=d:1:2\npeerType=observer\n", facts, skipped,
           found);
    expect(SAFE "ssl.quorum.clientAuth=want\n", facts, found, found);
    expect(SAFE "ssl.quorum.clientAuth=none\n", facts, skipped, skipped);
    expect(SAFE "ssl.quorum.hostnameVerification=false\n", facts, "", "");
    expect(SAFE "sslQuorum=false\nportUnification=true\n", facts, skipped,
           "cleartext-quorum ?rejected-certificate ");
    expect(KEYS "sslQuorum=true\nserver.1=a:1:2\n", facts, "", "");
    facts.address.is_wildcard = true;
    expect(SAFE, facts, "", skipped);
}

static void test_dates_of_certificates(void **state)
{
    (void)state;
    struct check_facts facts = healthy();
    struct check_certificate *c = &facts.certificates[CERTIFICATE_QUORUM];
    c->validity.not_after_s = NOW_S + 29 * DAY_S;
    facts.certificates[CERTIFICATE_CLIENT] = *c;
    expect(SAFE, facts, "", "expiring-certificate ");
    c->validity.not_after_s = NOW_S;
    expect(SAFE, facts, "?rejected-certificate ", "rejected-certificate expiring-certificate ");
    facts.awaits_first_leader = true;
    expect(SAFE, facts, "rejected-certificate ", "rejected-certificate expiring-certificate ");
    c->is_pinned = true;
    expect(SAFE, facts, "", "expiring-certificate ");
}

static void test_directories_and_secrets(void **state)
{
    (void)state;
    struct check_facts facts = healthy();
    struct check_directory *d = &facts.directories[0];
    d->resolved = (char *)"/tmpfiles/d";
    expect("", facts, "", "");
    d->is_on_overlay = true;
    expect("", facts, "", "temporary-directory ");
    d->is_on_overlay = false;
    d->resolved = (char *)"/tmp";
    d->is_readable = true;
    facts.readable_secrets[facts.readable_secret_count++] = (char *)"/k";
    expect("", facts, "", "temporary-directory readable-data readable-secret ");
    facts = healthy();
    *d = (struct check_directory){ .key = "dataDir", .path = "/d", .error = EACCES };
    expect("", facts, "", "?temporary-directory ?readable-data ");
}

static void test_settings_of_a_member(void **state)
{
    (void)state;
    struct check_facts facts = healthy();
    expect(SAFE, facts, "", "");
    expect(THREE, facts, "", "cleartext-quorum ");
    expect(THREE "server.1=a:1:2:observer\n", facts, "", "cleartext-quorum ");
    expect(SAFE "portUnification=true\n", facts, "", "cleartext-quorum ");
    expect("server.1=a:1:2\nserver.2=a:3:4\n", facts, "", "");
    facts.is_quorum_on_loopback = true;
    expect(THREE, facts, "", "");
    facts.plain_port.host = (char *)"127.0.0.1";
    expect("clientPortAddress=127.0.0.1\n", facts, "", "");
    expect(SAFE "clientPortAddress=127.0.0.1\n", facts, "", "local-clients-only ");
    facts.has_tls_port = true;
    expect(SAFE "clientPortAddress=127.0.0.1\n", facts, "", "");
}

static void test_access_of_clients(void **state)
{
    (void)state;
    struct check_facts facts = healthy();
    facts.has_login_acl = true;
    expect("", facts, "", "");
    facts.is_plain_port_public = true;
    expect("", facts, "", "cleartext-login ");
    facts.has_login_acl = false;
    facts.is_open[2] = true;
    expect("", facts, "", "open-root ");
    facts.is_open[2] = false;
    facts.tree_error = (char *)"no data";
    expect("", facts, "", "?open-root ?cleartext-login ");
    facts = healthy();
    expect("admin.editors=a:b\n", facts, "", "");
    facts.is_admin_port_public = true;
    expect("admin.editors=a:b\n", facts, "", "cleartext-login ");
    expect(KEYS "admin.editors=a:b\nadmin.forceHttps=true\n", facts, "", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mistyped_keys),
        cmocka_unit_test(test_mistyped_lines_count_if_they_leave_the_server_alone),
        cmocka_unit_test(test_foreign_address_needs_strict),
        cmocka_unit_test(test_certificate_is_rejected_only_where_members_verify_it),
        cmocka_unit_test(test_dates_of_certificates),
        cmocka_unit_test(test_directories_and_secrets),
        cmocka_unit_test(test_settings_of_a_member),
        cmocka_unit_test(test_access_of_clients),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
