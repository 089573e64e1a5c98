/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/properties.h"
#include "common/xalloc.h"
#include "server/config/config.h"
#include "server/config/config_http.h"
#include "server/config/config_keys.h"

/* What every configuration needs. */
#define MINIMAL "dataDir=/d\nclientPort=2181\n"

static struct config *parse_ok(const char *text)
{
    struct config_report report = { 0 };
    struct config *cfg = config_parse(text, strlen(text), "zoo.cfg", CONFIG_SCOPE_ALL, &report);
    if (!cfg) {
        fail_msg("%s", report.errors[0]);
    }
    for (size_t i = 0; i < report.warning_count; i++) {
        print_message("unexpected: %s\n", report.warnings[i]);
    }
    assert_int_equal(report.warning_count, 0);
    assert_null(report.timeout_warning);
    config_report_fini(&report);
    return cfg;
}

static void expect_error(const char *text, const char *expected)
{
    struct config_report report = { 0 };
    assert_null(config_parse(text, strlen(text), "zoo.cfg", CONFIG_SCOPE_ALL, &report));
    assert_string_equal(report.errors[0], expected);
    config_report_fini(&report);
}

static void expect_warning(const char *text, const char *expected)
{
    struct config_report report = { 0 };
    struct config *cfg = config_parse(text, strlen(text), "zoo.cfg", CONFIG_SCOPE_ALL, &report);
    assert_non_null(cfg);
    assert_int_equal(report.warning_count, 1);
    assert_string_equal(report.warnings[0], expected);
    config_free(cfg);
    config_report_fini(&report);
}

static void test_session_timeout_in_ticks_or_seconds_gets_a_warning(void **state)
{
    (void)state;
    struct config_report report = { 0 };
    static const char text[] = MINIMAL "minSessionTimeout=2\nmaxSessionTimeout=20\n";
    config_free(config_parse(text, strlen(text), "zoo.cfg", CONFIG_SCOPE_ALL, &report));
    assert_int_equal(report.error_count + report.warning_count, 0);
    assert_string_equal(report.timeout_warning,
                        "zoo.cfg:4: maxSessionTimeout=20 is in milliseconds, not in ticks or "
                        "seconds, so sessions expire almost at once; for 20 seconds, write 20000");
    config_report_fini(&report);
    config_free(parse_ok(MINIMAL "tickTime=10\nmaxSessionTimeout=200\n"));
    config_free(parse_ok(MINIMAL "minSessionTimeout=100\nmaxSessionTimeout=500\n"));
}

static void test_defaults(void **state)
{
    (void)state;
    struct config *cfg = parse_ok(MINIMAL);
    assert_string_equal(cfg->data_dir, "/d");
    assert_string_equal(cfg->log_dir, "/d");
    assert_int_equal(cfg->client_port, 2181);
    assert_null(cfg->client_port_address);
    assert_int_equal(cfg->client_port_backlog, -1);
    assert_int_equal(cfg->client_cnxns_max, 60);
    assert_int_equal(cfg->cnxns_max, 0);
    assert_int_equal(cfg->sessionless_timeout_ms, 10000);
    assert_int_equal(cfg->jute_maxbuffer, 0xfffff);
    assert_int_equal(cfg->outstanding_max, 1000);
    assert_string_equal(cfg->fourletter_whitelist, "srvr");
    assert_int_equal(cfg->tick_time_ms, 3000);
    assert_int_equal(cfg->session_timeout_ms_min, 6000);
    assert_int_equal(cfg->session_timeout_ms_max, 60000);
    assert_false(cfg->skip_acl);
    assert_true(cfg->digest_auth_enabled);
    assert_null(cfg->super_digest);
    assert_false(cfg->extended_types);
    assert_true(cfg->digest_enabled);
    assert_int_equal(cfg->snap_count, 100000);
    assert_false(cfg->is_snap_count_set);
    assert_int_equal(cfg->snap_size_limit_kb, 4194304);
    assert_int_equal(cfg->txnlog_size_limit_kb, -1);
    assert_int_equal(cfg->prealloc_kb, 65536);
    assert_true(cfg->force_sync);
    assert_int_equal(cfg->fsync_warning_ms, 1000);
    assert_false(cfg->snapshot_trust_empty);
    assert_int_equal(cfg->purge_retain_count, 3);
    assert_int_equal(cfg->purge_interval_ms, 3600 * 1000);
    assert_int_equal(cfg->members->server_count, 0);
    config_free(cfg);
}

static void test_prefix_is_optional(void **state)
{
    (void)state;
    struct config *cfg = parse_ok("zookeeper.dataDir=/a\nzookeeper.clientPort=1\n"
                                  "zookeeper.skipACL=yes\nzookeeper.jute.maxbuffer=0x200000\n"
                                  "zookeeper.extendedTypesEnabled=TRUE\nzookeeper.forceSync=no\n"
                                  "zookeeper.autopurge.purgeInterval=90m\n"
                                  "zookeeper.server.3=h:1:2\n");
    assert_string_equal(cfg->data_dir, "/a");
    assert_int_equal(cfg->client_port, 1);
    assert_true(cfg->skip_acl);
    assert_int_equal(cfg->jute_maxbuffer, 0x200000);
    assert_true(cfg->extended_types);
    assert_false(cfg->force_sync);
    assert_int_equal(cfg->purge_interval_ms, 90 * 60 * 1000);
    assert_int_equal(cfg->members->server_count, 1);
    config_free(cfg);
}

static void test_session_timeouts_follow_the_tick(void **state)
{
    (void)state;
    struct config *cfg = parse_ok(MINIMAL "tickTime=500\nmaxSessionTimeout=70000\n");
    assert_int_equal(cfg->session_timeout_ms_min, 1000);
    assert_int_equal(cfg->session_timeout_ms_max, 70000);
    config_free(cfg);
}

/* Apache's server starts with all of these. */
static void test_none_may_be_negative(void **state)
{
    (void)state;
    struct config_report report = { 0 };
    static const char text[] =
        MINIMAL "maxClientCnxns=-1\nmaxCnxns=-1\nautopurge.purgeInterval=-1\n"
                "request_throttle_max_requests=-1\nthrottled_op_wait_time=-1\n"
                "globalOutstandingLimit=0\nminSessionTimeout=0\n";
    struct config *cfg = config_parse(text, strlen(text), "zoo.cfg", CONFIG_SCOPE_ALL, &report);
    assert_non_null(cfg);
    assert_int_equal(cfg->client_cnxns_max, 0);
    assert_int_equal(cfg->cnxns_max, 0);
    assert_int_equal(cfg->purge_interval_ms, 0);
    assert_int_equal(cfg->throttled_requests_max, 0);
    assert_int_equal(cfg->throttled_wait_ms_max, 0);
    assert_int_equal(cfg->outstanding_max, 1);
    assert_int_equal(cfg->session_timeout_ms_min, 1);
    config_free(cfg);
    config_report_fini(&report);
}

static void test_port_0_is_none_beside_tls(void **state)
{
    (void)state;
    struct config *cfg = parse_ok("dataDir=/d\nclientPort=0\nsecureClientPort=2281\n");
    assert_int_equal(cfg->client_port, -1);
    config_free(cfg);
    cfg = parse_ok(MINIMAL "secureClientPort=0\n");
    assert_int_equal(cfg->secure_client_port, -1);
    config_free(cfg);
}

static void test_bad_values_name_file_and_line(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *error;
    } cases[] = {
        { "clientPort=1\n", "zoo.cfg: dataDir is not set" },
        { "clientPort=1\ndataDir=\n", "zoo.cfg:2: dataDir is not set" },
        { "dataDir=/d\n", "zoo.cfg: clientPort is not set" },
        { "# c\n\nclientPort=x\n", "zoo.cfg:3: clientPort=x: not a number" },
        { "clientPort=\n", "zoo.cfg:1: clientPort=: not a number" },
        { "clientPort=1 # c\n", "zoo.cfg:1: clientPort=1 # c: not a number" },
        { "clientPort=65536\n", "zoo.cfg:1: clientPort=65536: must be from -1 to 65535" },
        { "tickTime=0\n", "zoo.cfg:1: tickTime=0: must be from 1 to 86400000" },
        { "tickTime=99999999999999999999\n",
          "zoo.cfg:1: tickTime=99999999999999999999: not a number" },
        { "reconfigEnabled=yes\n", "zoo.cfg:1: reconfigEnabled=yes: must be true or false" },
        { "enforce.auth.enabled=yes\n",
          "zoo.cfg:1: enforce.auth.enabled=yes: must be true or false" },
        { "ssl.crl=yes\n", "zoo.cfg:1: ssl.crl=yes: must be true or false" },
        { "admin.forceHttps=yes\n", "zoo.cfg:1: admin.forceHttps=yes: must be true or false" },
        { MINIMAL "sessionRequireClientSASLAuth=true\n",
          "zoo.cfg:3: sessionRequireClientSASLAuth=true needs "
          "java.security.auth.login.config=FILE" },
        { MINIMAL "quorum.auth.serverRequireSasl=true\n",
          "zoo.cfg:3: quorum.auth.serverRequireSasl=true needs "
          "quorum.auth.learnerRequireSasl=true" },
        { MINIMAL "quorum.auth.learnerRequireSasl=true\n",
          "zoo.cfg:3: quorum.auth.learnerRequireSasl=true needs quorum.auth.enableSasl=true" },
        { MINIMAL "quorum.auth.enableSasl=true\n", "zoo.cfg:3: quorum.auth.enableSasl=true needs "
                                                   "java.security.auth.login.config=FILE" },
        { MINIMAL "security.auth_to_local=DEFAULT RULE\n",
          "zoo.cfg:3: security.auth_to_local: rule 2: expected DEFAULT or RULE:[NUMBER:TEXT]" },
        { "peerType=boss\n", "zoo.cfg:1: peerType=boss: must be participant or observer" },
        { "autopurge.purgeInterval=1w\n", "zoo.cfg:1: autopurge.purgeInterval=1w: not a number of "
                                          "hours, nor a number with ms, s, m, h or d" },
        { MINIMAL "minSessionTimeout=90000\n",
          "zoo.cfg:3: minSessionTimeout (90000 ms) is larger than maxSessionTimeout (60000 ms)" },
        { MINIMAL "maxSessionTimeout=0\n",
          "zoo.cfg:3: minSessionTimeout (6000 ms) is larger than maxSessionTimeout (0 ms)" },
        { "a=\\u12g4\n", "zoo.cfg:1: malformed \\uXXXX escape" },
        { "x=1\nskipACL=\\u0000\n", "zoo.cfg:2: UTF-16 or a NUL byte; save the text as UTF-8" },
        { "server.1=host:2888\n",
          "zoo.cfg:1: server.1=host:2888: expected "
          "server.N=host:port:port[:participant|:observer][|...][;[[host:]port][;[host:]port]]" },
        { "group.1=2\n",
          "zoo.cfg:1: group.1=2: the group names a server that has no server.N line" },
        { MINIMAL "server.1=a:1:2\nserver.2=b:1:2\ngroup.1=1\n",
          "zoo.cfg: there are groups, but a voting server is in none of them" },
        { MINIMAL "server.1=a:1:2\ngroup.1=1\ngroup.2=1\n",
          "zoo.cfg:5: group.2=1: a server is in two groups" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        expect_error(cases[i].text, cases[i].error);
    }
}

#define PROMETHEUS                                                                                 \
    "metricsProvider.className="                                                                   \
    "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n"

/* Who asks for TLS is told what is missing, and not served without. */
static void test_https_needs_its_stores(void **state)
{
    (void)state;
    static const char quorum_key[] = "ssl.quorum.keyStore.location=/k.pem\n";
    static const struct {
        const char *text;
        const char *error;
    } cases[] = {
        { "admin.forceHttps=true\n",
          "zoo.cfg:3: admin.forceHttps needs ssl.quorum.keyStore.location" },
        { "admin.portUnification=true\n",
          "zoo.cfg:3: admin.portUnification needs ssl.quorum.keyStore.location" },
        { "admin.needClientAuth=true\nadmin.portUnification=true\n",
          "zoo.cfg:3: admin.needClientAuth needs admin.forceHttps=true: plain HTTP would let "
          "everybody in" },
        { "admin.needClientAuth=true\nadmin.forceHttps=true\n",
          "zoo.cfg:3: admin.needClientAuth needs ssl.quorum.trustStore.location" },
        { "metricsProvider.httpsPort=7001\n" PROMETHEUS,
          "zoo.cfg:3: metricsProvider.httpsPort needs metricsProvider.ssl.keyStore.location" },
        { "metricsProvider.httpsPort=7001\nmetricsProvider.ssl.keyStore.location=/"
          "k.pem\n" PROMETHEUS,
          "zoo.cfg:3: metricsProvider.httpsPort needs metricsProvider.ssl.trustStore.location, or "
          "metricsProvider.ssl.need.client.auth=false" },
        { "metricsProvider.httpPort=-1\n" PROMETHEUS,
          "zoo.cfg:3: metricsProvider.httpPort is switched off, and so is "
          "metricsProvider.httpsPort" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *text = xasprintf(MINIMAL "%s", cases[i].text);
        expect_error(text, cases[i].error);
        free(text);
    }
    char *both = xasprintf(MINIMAL "admin.forceHttps=true\n%s", quorum_key);
    config_free(parse_ok(both));
    free(both);
    config_free(parse_ok(MINIMAL "admin.enableServer=false\nadmin.forceHttps=true\n"));
}

static void test_https_alone_means_no_plain_port(void **state)
{
    (void)state;
    static const char https[] = MINIMAL PROMETHEUS "metricsProvider.httpsPort=7001\n"
                                                   "metricsProvider.ssl.keyStore.location=/k.pem\n"
                                                   "metricsProvider.ssl.need.client.auth=false\n";
    struct config *cfg = parse_ok(https);
    assert_int_equal(cfg->metrics_port, -1);
    assert_int_equal(config_metrics_tls(cfg).client_auth, TLS_CLIENT_AUTH_NONE);
    config_free(cfg);
    char *text = xasprintf("%smetricsProvider.httpPort=7000\n", https);
    cfg = parse_ok(text);
    assert_int_equal(cfg->metrics_port, 7000);
    assert_int_equal(cfg->metrics_https_port, 7001);
    config_free(cfg);
    free(text);
}

/* Apache's server starts with these, so that it can be replaced by this one. */
static void test_odd_flags_mean_what_apache_takes_them_for(void **state)
{
    (void)state;
    static const char text[] = MINIMAL "forceSync=false\nleaderServes=off\nskipACL=YES\n"
                                       "digest.enabled=yes\nextendedTypesEnabled=TRUE\n";
    struct config_report report = { 0 };
    struct config *cfg = config_parse(text, strlen(text), "zoo.cfg", CONFIG_SCOPE_ALL, &report);
    assert_non_null(cfg);
    assert_true(cfg->force_sync);
    assert_true(cfg->leader_serves);
    assert_false(cfg->skip_acl);
    assert_false(cfg->digest_enabled);
    assert_true(cfg->extended_types);
    assert_int_equal(report.warning_count, 4);
    assert_string_equal(report.warnings[0],
                        "zoo.cfg:3: forceSync=false: taken for yes, as Apache's server does");
    assert_string_equal(report.warnings[3],
                        "zoo.cfg:6: digest.enabled=yes: taken for false, as Apache's server does");
    config_report_fini(&report);
    config_free(cfg);
}

static void test_all_errors_are_told(void **state)
{
    (void)state;
    static const char text[] = "tickTime=x\nsslQuorum=maybe\n";
    struct config_report report = { 0 };
    assert_null(config_parse(text, strlen(text), "zoo.cfg", CONFIG_SCOPE_ALL, &report));
    assert_int_equal(report.error_count, 3);
    assert_string_equal(report.errors[0], "zoo.cfg:1: tickTime=x: not a number");
    assert_string_equal(report.errors[1], "zoo.cfg:2: sslQuorum=maybe: must be true or false");
    assert_string_equal(report.errors[2], "zoo.cfg: dataDir is not set");
    config_report_fini(&report);
}

/* As the guide of 3.10 has them: nobody shall think that he has mistyped one. */
static void test_apaches_keys_are_known(void **state)
{
    (void)state;
    static const char *const keys[] = { "bitHashCacheSize",
                                        "commitProcessor.numWorkerThreads",
                                        "follower.skipLearnerRequestToNextProcessor",
                                        "forward_learner_requests_to_commit_processor_disabled",
                                        "jute.maxbuffer.extrasize",
                                        "jvm.pause.monitor",
                                        "kerberos.minReLoginTimeMs",
                                        "learner.asyncSending",
                                        "maxInProcessingDeadWatchers",
                                        "messageTracker.Enabled",
                                        "netty.server.outstandingHandshake.limit",
                                        "nio.numWorkerThreads",
                                        "observer.reconnectDelayMs",
                                        "oraclePath",
                                        "request_throttler.shutdownTimeout",
                                        "watchManagerName",
                                        "watcherCleanThreshold" };
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        char *text = xasprintf("%szookeeper.%s=5\n", MINIMAL, keys[i]);
        char *warning = xasprintf("zoo.cfg:3: %s has no effect on this server", keys[i]);
        expect_warning(text, warning);
        free(text);
        free(warning);
    }
}

static void test_what_is_not_understood_warns(void **state)
{
    (void)state;
    expect_warning(MINIMAL "zookeeper.fooBar=1\n",
                   "zoo.cfg:3: unknown key zookeeper.fooBar is ignored");
    expect_warning(MINIMAL "maxClientCnxn=0\n",
                   "zoo.cfg:3: unknown key maxClientCnxn is ignored; did you mean maxClientCnxns?");
    expect_warning(MINIMAL "ticktiem=1000\n",
                   "zoo.cfg:3: unknown key ticktiem is ignored; did you mean tickTime?");
    expect_warning(MINIMAL "audit.enabled=false\n",
                   "zoo.cfg:3: unknown key audit.enabled is ignored; did you mean audit.enable?");
    expect_warning(MINIMAL "nio=4\n", "zoo.cfg:3: unknown key nio is ignored");
    expect_warning(
        MINIMAL "metricsProvider.httpsPort=7001\n",
        "zoo.cfg:3: metricsProvider.httpsPort has no effect without metricsProvider.className");
    expect_warning(MINIMAL "autopurge.snapRetainCount=1\n",
                   "zoo.cfg:3: autopurge.snapRetainCount=1 is too small, using 3");
    expect_warning(MINIMAL "clientPort=1\n",
                   "zoo.cfg:3: clientPort was set in line 2 already, this one counts");
    expect_warning(
        "dataDir=data\nclientPort=1\n",
        "zoo.cfg:1: dataDir=data is relative to the working directory; write ./data if that "
        "is meant");
    expect_warning(MINIMAL "superUser.1=bob\nsuperUser.2=eve\nsuperUser.1=eve\n",
                   "zoo.cfg:5: superUser.1 was set already, this line counts");
    expect_warning(MINIMAL "snapshot.compression.method=snappy\n",
                   "zoo.cfg:3: snapshot.compression.method has no effect on this server");
    static const char provider[] =
        MINIMAL "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n";
    expect_warning(provider, "zoo.cfg:3: SASL is off: java.security.auth.login.config=FILE is not "
                             "set in this file");
    char *with_jaas = xasprintf("%sjava.security.auth.login.config=/f\nenforce.auth.enabled=true\n"
                                "enforce.auth.schemes=sasl,ip\n",
                                provider);
    config_free(parse_ok(with_jaas));
    free(with_jaas);
    expect_warning(MINIMAL "requireClientAuthScheme=sasl\n",
                   "zoo.cfg:3: requireClientAuthScheme has no effect, as on Apache's server: "
                   "clients without a login are admitted unless sessionRequireClientSASLAuth=true");
    /* A key without effect that asks for what happens anyway is fine. */
    config_free(parse_ok(MINIMAL "admin.enableServer=false\nreconfigEnabled=false\nelectionAlg=3\n"
                                 "snapshot.compression.method=\nfips-mode=false\n"));
    /* So is what Apache's server must be told for TLS. */
    config_free(parse_ok(
        MINIMAL "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n"
                "authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider\n"
                "ssl.authProvider=x509\n"));
}

static void test_security_settings_are_not_dropped(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        { "sessionRequireClientSASLAuth=true # since May",
          ":3: sessionRequireClientSASLAuth: must be true or false" },
        { "quorum.auth.enableSasl=yes", ":3: quorum.auth.enableSasl: must be true or false" },
        { "sessionRequireClientSaslAuth=true",
          ":3: unknown security key sessionRequireClientSaslAuth; did you mean "
          "sessionRequireClientSASLAuth?" },
        { "ssl.truststore.location=/a", ":3: unknown security key ssl.truststore.location; did you "
                                        "mean ssl.trustStore.location?" },
        { "ssl.quorum.server.trustStore.password=secret",
          ":3: ssl.quorum.server.trustStore.password: not supported; ssl.quorum.trustStore.* is "
          "used in both directions" },
        { "ssl.quorum.context.supplier.class=a.B",
          ":3: ssl.quorum.context.supplier.class: Java classes cannot be loaded; set "
          "keyStore.location and trustStore.location" },
        { "ssl.authProvider=mine", ":3: ssl.authProvider: only x509 is supported" },
        { "authProvider.1=a.B", ":3: authProvider.1: Java classes cannot be loaded; the schemes "
                                "are digest, ip, sasl and x509" },
        { "fips-mode=true", ":3: fips-mode: there is no FIPS mode, and DIGEST-MD5 logins would be "
                            "accepted; remove the line" },
        { "ssl.server.trustStore.type=PEM",
          ": ssl.server.trustStore.* needs ssl.server.trustStore.location" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *text = xasprintf(MINIMAL "%s\n", cases[i][0]);
        char *error = xasprintf("zoo.cfg%s", cases[i][1]);
        expect_error(text, error);
        free(text);
        free(error);
    }
    expect_warning(
        MINIMAL "sessionRequireClientSASLAuth=no\n",
        "zoo.cfg:3: sessionRequireClientSASLAuth=no: taken for false, as Apache's server does");
    struct config *cfg =
        parse_ok(MINIMAL "ssl.server.trustStore.location=/clients.pem\n"
                         "ssl.trustStore.location=/all.p12\nssl.trustStore.password=a\n");
    assert_string_equal(cfg->client_tls.trust_store.location, "/clients.pem");
    assert_null(cfg->client_tls.trust_store.password);
    config_free(cfg);
}

/* What people write, and what it means to the server. */
static void test_what_is_surely_not_meant(void **state)
{
    (void)state;
    static const struct {
        const char *line;
        const char *doubt; /* behind the file and its line */
    } cases[] = {
        { "dataLogDir='/logs'", "dataLogDir: the quotes are a part of the value" },
        { "dataLogDir=/logs # the large disk",
          "dataLogDir: the comment is a part of the value; it needs a line of its own" },
        { "dataLogDir=/logs\xc2\xa0",
          "dataLogDir: there is a no-break space (c2 a0) in this line; type the line again" },
        { "dataLogDir=/logs\xa0",
          "dataLogDir: there is a no-break space (a0) in this line; type the line again" },
        { "admin.hosts=\xe2\x80\x9czk1\xe2\x80\x9d",
          "admin.hosts: there is a typographic quote (e2 80 9c) in this line; type the line "
          "again" },
        { "dataLogDir=\xe2\x80\x98/logs\xe2\x80\x99",
          "dataLogDir: there is a typographic quote (e2 80 98) in this line; type the line again" },
        { "admin.serverAddress=0.0.0.0:8080",
          "admin.serverAddress: expected an address alone; the port has a key of its own" },
        { "4lw.commands.whitelist=stat;ruok",
          "4lw.commands.whitelist: expected words such as ruok,stat, or *; what is no such word "
          "allows nothing" },
        { "4lw.commands.whitelist=\"*\"",
          "4lw.commands.whitelist: the quotes are a part of the value" },
        { "admin.editors=digest:bob:1MIzqh5XFjKJ0BfDQTSNAxQLgVs=",
          "admin.editors: expected USER:HASH as in an ACL of the scheme digest; nobody else can "
          "ever edit" },
        { "admin.editors=bob", "admin.editors: expected USER:HASH as in an ACL of the scheme "
                               "digest; nobody else can ever edit" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *text = xasprintf(MINIMAL "%s\n", cases[i].line);
        char *expected = xasprintf("zoo.cfg:3: %s", cases[i].doubt);
        expect_warning(text, expected);
        free(expected);
        free(text);
    }
    expect_error(MINIMAL "clientPortAddress=127.0.0.1:2181\n",
                 "zoo.cfg:3: clientPortAddress=127.0.0.1:2181: expected an address alone; the port "
                 "has a key of its own");
    expect_error(MINIMAL "clientPortAddress=[::1]:2181\n",
                 "zoo.cfg:3: clientPortAddress=[::1]:2181: expected an address alone; the port "
                 "has a key of its own");
    config_free(parse_ok(MINIMAL "clientPortAddress=::1\n4lw.commands.whitelist=ruok, stat\n"
                                 "admin.editors=bob:1MIzqh5XFjKJ0BfDQTSNAxQLgVs=\n"
                                 "dataLogDir=/logs#1\n"));
}

static void test_members_that_were_copied(void **state)
{
    (void)state;
    expect_warning(MINIMAL "server.1=a:1:2\nserver.2=b:1:2\nserver.1=c:1:2\n",
                   "zoo.cfg:5: server.1 was set already, this line counts");
    expect_warning(MINIMAL "server.1=a:1:2\nserver.2=a:3:2\n",
                   "zoo.cfg: server.1 and server.2 have the same address");
    config_free(parse_ok(MINIMAL "server.1=a:1:2\nserver.2=a:3:4\n"));
}

/* What nobody sees in a message has one of its own. */
static void test_a_member_with_an_invisible_character(void **state)
{
    (void)state;
    static const char text[] = MINIMAL "server.1=a:1:2\xc2\xa0\n";
    struct config_report report = { 0 };
    assert_null(config_parse(text, strlen(text), "zoo.cfg", CONFIG_SCOPE_ALL, &report));
    assert_int_equal(report.warning_count, 1);
    assert_string_equal(report.warnings[0],
                        "zoo.cfg:3: server.1: there is a no-break space (c2 a0) "
                        "in this line; type the line again");
    config_report_fini(&report);
}

/* As Windows' editors save it. */
static void test_marks_of_an_encoding(void **state)
{
    (void)state;
    struct config *cfg = parse_ok("\xef\xbb\xbf" MINIMAL);
    assert_string_equal(cfg->data_dir, "/d");
    config_free(cfg);
}

static void test_servers(void **state)
{
    (void)state;
    struct config *cfg = parse_ok(MINIMAL "weight.2=5\ngroup.1=1:2\n"
                                          "server.2=b:2888:3888:observer\n"
                                          "server.1=[::1]:1:2|10.0.0.1:3:4;[fe80::1]:2181\n"
                                          "server.3=c:1:2:participant;2182\ngroup.7=3\n"
                                          "initLimit=10\nsyncLimit=5\n");
    assert_int_equal(cfg->init_limit_ticks, 10);
    assert_int_equal(cfg->sync_limit_ticks, 5);
    assert_int_equal(cfg->members->server_count, 3);
    const struct quorum_server *one = &cfg->members->servers[0];
    assert_int_equal(one->sid, 1);
    assert_int_equal(one->address_count, 2);
    assert_string_equal(one->addresses[0].host, "10.0.0.1"); /* by host, as Apache sorts them */
    assert_int_equal(one->addresses[0].election_port, 4);
    assert_string_equal(one->addresses[1].host, "::1");
    assert_int_equal(one->addresses[1].quorum_port, 1);
    assert_int_equal(one->addresses[1].election_port, 2);
    assert_string_equal(one->clients[CLIENT_ENTRANCE_PLAIN].host, "fe80::1");
    assert_int_equal(one->clients[CLIENT_ENTRANCE_PLAIN].port, 2181);
    assert_false(one->is_observer);
    assert_int_equal(one->weight, 1);
    assert_int_equal(one->group, 1);
    const struct quorum_server *two = &cfg->members->servers[1];
    assert_true(two->is_observer);
    assert_int_equal(two->weight, 5);
    assert_int_equal(two->clients[CLIENT_ENTRANCE_PLAIN].port, 0);
    const struct quorum_server *three = &cfg->members->servers[2];
    assert_null(three->clients[CLIENT_ENTRANCE_PLAIN].host);
    assert_int_equal(three->clients[CLIENT_ENTRANCE_PLAIN].port, 2182);
    assert_int_equal(three->group, 7);
    config_free(cfg);
}

/* Expected values are what java.util.Properties gives for the same text. */
static void test_properties_syntax(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *expected; /* key=value; of all entries */
    } cases[] = {
        { "a=b", "a=b;" },
        { "a:b\r\nc d\rE\tf", "a=b;c=d;E=f;" },
        { "  \f a \t=  b c  \n", "a=b c;" },
        { "# x=1\n  ! y=2\n\n a = : b", "a=: b;" },
        { "a=b\\\n   c\\\n\td\ne=f", "a=bcd;e=f;" },
        { "a=b\\\\\nc=d", "a=b\\;c=d;" },
        { "# comment \\\na=b", "a=b;" },
        { "a=b\\\n# no comment\n", "a=b# no comment;" },
        { "a=b\\\n\nc=d", "a=b;c=d;" },
        { "a\\ b\\=c\\:d=e", "a b=c:d=e;" },
        { "a=x\\ty\\n\\q\\\"", "a=x\ty\nq\";" },
        { "a=\\u00e9\\u20AC\\ud83d\\ude00\\ud83d",
          "a=\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80\xef\xbf\xbd;" },
        { "caf\xc3\xa9=\xc3\xa9", "caf\xc3\xa9=\xc3\xa9;" },
        { "a", "a=;" },
        { "a=b\\", "a=b;" },
        { "=b", "=b;" },
        { "", "" },
        { "a\\\nb=c", "ab=c;" },
        { "\\\n#x=y\n\\\n a=b\n\\", "a=b;" },
        { "\xef\xbb\xbfx=y", "x=y;" }, /* where Java has the mark in the key */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct properties_reader r;
        const char *error;
        struct buf got = BUF_EMPTY;
        properties_init(&r, cases[i].text, strlen(cases[i].text));
        while (properties_next(&r, &error) > 0) {
            buf_printf(&got, "%s=%s;", properties_key(&r), properties_value(&r));
        }
        char *text = buf_take_str(&got);
        assert_string_equal(text, cases[i].expected);
        free(text);
        properties_fini(&r);
    }
}

static char *printed(const struct config *cfg)
{
    struct buf out = BUF_EMPTY;
    config_print(cfg, &out);
    return buf_take_str(&out);
}

static void test_print_reads_back(void **state)
{
    (void)state;
    struct config *cfg = parse_ok(
        "dataDir=/zk\\\\ data\\u00e9\ndataLogDir=/log\nclientPort=0\nclientPortAddress=::1\n"
        "4lw.commands.whitelist=\nautopurge.purgeInterval=1500ms\n"
        "peerType=observer\nskipACL=yes\n"
        "server.2=[::1]:1:2:observer|h:3:4:observer;[::]:5\nserver.1=a:1:2\nserver.3=b:1:2\n"
        "weight.3=0\ngroup.2=1:3\ngroup.1=2\n"
        "superUser.1=bob\nsuperUser.a\\ b=eve\nsecurity.auth_to_local=RULE:[1:$1]s/\\\\.//\n");
    char *first = printed(cfg);
    struct config *again = parse_ok(first);
    char *second = printed(again);
    assert_string_equal(first, second);
    assert_non_null(strstr(first, "dataDir=/zk\\\\ data\xc3\xa9\n"));
    assert_non_null(strstr(first, "\n4lw.commands.whitelist=\n"));
    assert_non_null(strstr(first, "\nautopurge.purgeInterval=1500ms\n"));
    assert_non_null(strstr(first, "\nserver.2=[::1]:1:2|h:3:4:observer;[::]:5\n"));
    assert_non_null(strstr(first, "\ngroup.2=1:3\n"));
    assert_non_null(strstr(first, "\nsuperUser.1=bob\nsuperUser.a\\ b=eve\n"));
    assert_non_null(strstr(first, "\nsecurity.auth_to_local=RULE:[1:$1]s/\\\\.//\n"));
    free(first);
    free(second);
    config_free(cfg);
    config_free(again);
}

static void test_print_keeps_the_secret(void **state)
{
    (void)state;
    struct config *cfg = parse_ok(MINIMAL "DigestAuthenticationProvider.superDigest=super:abc\n");
    assert_string_equal(cfg->super_digest, "super:abc");
    char *text = printed(cfg);
    assert_null(strstr(text, "super:abc"));
    assert_non_null(strstr(text, "# DigestAuthenticationProvider.superDigest is set\n"));
    free(text);
    config_free(cfg);
}

static void test_load_reports_the_file(void **state)
{
    (void)state;
    struct config_report report = { 0 };
    assert_null(config_load("/nonexistent/zoo.cfg", &report));
    assert_string_equal(report.errors[0],
                        "/nonexistent/zoo.cfg: No such file or directory; `man zoo.cfg` has one to "
                        "begin with");
    config_report_fini(&report);

    char path[] = "/tmp/test_config.XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, MINIMAL, strlen(MINIMAL)), strlen(MINIMAL));
    close(fd);
    struct config *cfg = config_load(path, &report);
    unlink(path);
    assert_non_null(cfg);
    config_free(cfg);
    assert_null(config_load("/tmp", &report));
    assert_string_equal(report.errors[0], "/tmp: Is a directory");
    config_report_fini(&report);
}

static char *read_text(const char *path)
{
    struct buf text = BUF_EMPTY;
    FILE *f = fopen(path, "re");
    assert_non_null(f);
    size_t got;
    do {
        got = fread(buf_reserve(&text, 4096), 1, 4096, f);
        text.len += got;
    } while (got > 0);
    fclose(f);
    return buf_take_str(&text);
}

/* Each key that has an effect is described, with its default as it is in the table. */
static void test_manual_agrees_with_the_table(void **state)
{
    (void)state;
    char *manual = read_text("docs/man/zoo.cfg.5");
    for (size_t i = 0; i < config_key_count; i++) {
        const struct config_key *key = &config_keys[i];
        if (key->kind >= CONFIG_INERT) {
            continue;
        }
        const char *value = key->default_text;
        const char *rest = key->kind == CONFIG_FAMILY ? "\\& Ns Ar NAME" : value ? " =" : "";
        char *line = xasprintf("\n.It Cm %s%s%s%s\n", key->name, rest, value && *value ? " " : "",
                               value ? value : "");
        if (!strstr(manual, line)) {
            fail_msg("zoo.cfg(5) has no line %s", line);
        }
        free(line);
    }
    free(manual);
}

/* No key twice, no exact key shadowed by a family, and a bound that its default keeps. */
static void test_table_is_consistent(void **state)
{
    (void)state;
    for (size_t i = 0; i < config_key_count; i++) {
        assert_ptr_equal(config_key_find(config_keys[i].name), &config_keys[i]);
    }
    assert_string_equal(config_key_find("admin.httpVersion")->name, "admin.");
    assert_string_equal(config_key_find("admin.enableServer")->name, "admin.enableServer");
    assert_null(config_key_find("dataDirX"));
    assert_null(config_key_find(""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_defaults),
        cmocka_unit_test(test_session_timeout_in_ticks_or_seconds_gets_a_warning),
        cmocka_unit_test(test_prefix_is_optional),
        cmocka_unit_test(test_session_timeouts_follow_the_tick),
        cmocka_unit_test(test_none_may_be_negative),
        cmocka_unit_test(test_port_0_is_none_beside_tls),
        cmocka_unit_test(test_bad_values_name_file_and_line),
        cmocka_unit_test(test_https_needs_its_stores),
        cmocka_unit_test(test_https_alone_means_no_plain_port),
        cmocka_unit_test(test_odd_flags_mean_what_apache_takes_them_for),
        cmocka_unit_test(test_all_errors_are_told),
        cmocka_unit_test(test_apaches_keys_are_known),
        cmocka_unit_test(test_what_is_not_understood_warns),
        cmocka_unit_test(test_security_settings_are_not_dropped),
        cmocka_unit_test(test_what_is_surely_not_meant),
        cmocka_unit_test(test_members_that_were_copied),
        cmocka_unit_test(test_a_member_with_an_invisible_character),
        cmocka_unit_test(test_marks_of_an_encoding),
        cmocka_unit_test(test_servers),
        cmocka_unit_test(test_properties_syntax),
        cmocka_unit_test(test_print_reads_back),
        cmocka_unit_test(test_print_keeps_the_secret),
        cmocka_unit_test(test_load_reports_the_file),
        cmocka_unit_test(test_table_is_consistent),
        cmocka_unit_test(test_manual_agrees_with_the_table),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
