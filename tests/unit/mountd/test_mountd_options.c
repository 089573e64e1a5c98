/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "common/log.h"
#include "mountd/options.h"

enum { ARGS_MAX = 16 };

/* Parses a command line written with blanks between the words. */
static int parse(struct mountd_options *o, const char *line, char **error)
{
    char words[512];
    char *argv[ARGS_MAX];
    int argc = 0;
    strncpy(words, line, sizeof(words) - 1);
    words[sizeof(words) - 1] = '\0';
    char *save = NULL;
    for (char *w = strtok_r(words, " ", &save); w != NULL; w = strtok_r(NULL, " ", &save)) {
        assert_true(argc < ARGS_MAX);
        argv[argc++] = w;
    }
    return mountd_options_parse(o, argc, argv, error);
}

static void accept(struct mountd_options *o, const char *line)
{
    char *error;
    if (parse(o, line, &error) != 0) {
        fail_msg("\"%s\" was refused: %s", line, error);
    }
    assert_null(error);
}

static void refuse(const char *line, const char *part_of_error)
{
    struct mountd_options o;
    char *error;
    assert_true(parse(&o, line, &error) < 0);
    assert_non_null(error);
    if (strstr(error, part_of_error) == NULL) {
        fail_msg("\"%s\": the error \"%s\" does not say \"%s\"", line, error, part_of_error);
    }
    free(error);
    mountd_options_fini(&o);
}

static void test_hosts_and_mountpoint(void **state)
{
    (void)state;
    struct mountd_options o;
    accept(&o, "zkfs a,b:3000/app /mnt");
    assert_string_equal(o.fs.hosts, "a:2181,b:3000/app");
    assert_string_equal(o.mountpoint, "/mnt");
    assert_false(o.foreground);
    assert_false(o.is_embedded);
    assert_int_equal(o.mount_timeout_ms, 30000);
    mountd_options_fini(&o);

    refuse("zkfs", "expected HOSTS and MOUNTPOINT");
    refuse("zkfs a", "expected HOSTS and MOUNTPOINT");
    refuse("zkfs a /mnt extra", "expected HOSTS and MOUNTPOINT");
    refuse("zkfs a: /mnt", "a:");
}

static void test_options_go_to_their_part(void **state)
{
    (void)state;
    struct mountd_options o;
    /* Options may stand before, between and after the words, as mount(8) and people write them. */
    accept(&o, "zkfs -o ro,mount_timeout=0 a -f /mnt -opid_file=/p,timeout=3 -o log_level=warn");
    assert_true(o.fs.ro);
    assert_true(o.foreground);
    assert_int_equal(o.mount_timeout_ms, 0);
    assert_int_equal(o.fs.timeout_ms, 3000);
    assert_string_equal(o.pid_file, "/p");
    assert_int_equal(o.log_level, LOG_WARN);
    assert_string_equal(o.mountpoint, "/mnt");
    mountd_options_fini(&o);

    accept(&o, "zkfs a /mnt -o nofail");
    assert_true(o.nofail);
    assert_int_equal(o.mount_timeout_ms, 1000);
    mountd_options_fini(&o);

    accept(&o, "zkfs a /mnt -o keep_trying");
    assert_true(o.nofail);
    assert_int_equal(o.mount_timeout_ms, 1000);
    mountd_options_fini(&o);

    accept(&o, "zkfs a /mnt -o nofail,fail");
    assert_false(o.nofail);
    assert_int_equal(o.mount_timeout_ms, 30000);
    mountd_options_fini(&o);

    accept(&o, "zkfs a /mnt -d");
    assert_true(o.fs.debug);
    assert_true(o.foreground);
    assert_int_equal(o.log_level, LOG_DEBUG);
    mountd_options_fini(&o);

    refuse("zkfs a /mnt -o bogus", "unknown option: b...");
    refuse("zkfs a /mnt -q", "unknown option: -q; see --help");
    refuse("zkfs a /mnt --embed", "unknown option: --embed");
    refuse("zkfs a /mnt --embeded", "did you mean --embedded?");
    refuse("zkfs a /mnt -o allow-other", "did you mean allow_other?");
    refuse("zkfs a /mnt -o logfile=/x", "did you mean log_file=?");
    refuse("zkfs a /mnt -o timeout", "did you mean timeout=?");
    refuse("zkfs a /mnt -o mount_timeout=soon", "mount_timeout=soon: expected seconds");
    refuse("zkfs a /mnt -o", "lacks its argument");
}

static void test_embedded(void **state)
{
    (void)state;
    struct mountd_options o;
    accept(&o, "zkfs --embedded /mnt");
    assert_true(o.is_embedded);
    assert_null(o.embedded_dir);
    assert_null(o.fs.hosts);
    mountd_options_fini(&o);

    accept(&o, "zkfs --embedded=/var/x /mnt -o ro");
    assert_true(o.is_embedded);
    assert_string_equal(o.embedded_dir, "/var/x");
    mountd_options_fini(&o);

    /* As an fstab line arrives: its first field cannot be left out. */
    accept(&o, "zkfs none /mnt -o rw,embedded=/var/x,_netdev");
    assert_true(o.is_embedded);
    assert_string_equal(o.embedded_dir, "/var/x");
    assert_string_equal(o.mountpoint, "/mnt");
    mountd_options_fini(&o);

    accept(&o, "zkfs --embedded /mnt -o embedded_port=2181,embedded_admin_port=8080");
    assert_int_equal(o.ports.client, 2181);
    assert_int_equal(o.ports.admin, 8080);
    mountd_options_fini(&o);

    refuse("zkfs a /mnt -o embedded_port=2181", "need --embedded");
    refuse("zkfs --embedded /mnt -o embedded_admin_port=65536", "embedded_admin_port=65536");
    refuse("zkfs --embedded a:2181 /mnt", "exclude each other");
    refuse("zkfs --embedded data /mnt", "write --embedded=DIR");
    refuse("zkfs --embedded", "expected MOUNTPOINT");
    refuse("zkfs --embedded= /mnt", "--embedded=");
}

static void test_as_a_mount_helper(void **state)
{
    (void)state;
    struct mountd_options o;
    accept(&o, "/sbin/mount.zkfs a /mnt -sv -n -t fuse.zkfs -o rw,noatime");
    assert_string_equal(o.mountpoint, "/mnt");
    assert_non_null(strstr(o.fs.mount_options, "noatime"));
    assert_false(o.fake);
    assert_false(o.foreground);
    mountd_options_fini(&o);

    accept(&o, "mount.zkfs a /mnt -f");
    assert_true(o.fake);
    assert_false(o.foreground);
    mountd_options_fini(&o);

    accept(&o, "mount.zkfs a /mnt -s -o bogus,ro");
    assert_true(o.fs.ro);
    mountd_options_fini(&o);

    refuse("mount.zkfs a /mnt -o bogus", "unknown option: b...");
    refuse("mount.zkfs a /mnt -s -o umask=9", "umask=9: expected");
    refuse("mount.zkfs a /mnt -s -o nosymfollow", "unsupported option: nosymfollow");
    refuse("mount.zkfs a /mnt -o lazytime", "unsupported option: lazytime");
    refuse("mount.zkfs a /mnt -N /proc/7/ns/mnt", "-N: cannot mount in another namespace");
    refuse("mount.zkfs a /mnt -x", "unknown option: -x");
    refuse("zkfs a /mnt -s", "unknown option: -s");
}

static void test_ids_that_no_server_accepts_are_refused(void **state)
{
    (void)state;
    struct mountd_options o;
    accept(&o, "zkfs a /mnt -o acl=ip:010.0.0.0/24:r,acl=ip:10.0.0.1:r,acl=ip:fd00::/64:r,"
               "acl=digest:bob:fyVmFCpVbTJYrznoSu1koqYEdr0=:r,"
               "acl=world:anyone:r,acl=plugin:x:r");
    mountd_options_fini(&o);
    refuse("zkfs a /mnt -o acl=ip:127.0.0/24:cdrwa", "expected an address");
    refuse("zkfs a /mnt -o acl=ip:127.0.0:cdrwa", "expected an address");
    refuse("zkfs a /mnt -o acl=ip:127.0.0.0/244:cdrwa", "expected an address");
    refuse("zkfs a /mnt -o acl=ip:127.0.0.256:cdrwa", "expected an address");
    refuse("zkfs a /mnt -o acl=ip:fd00:::1:cdrwa", "expected an address");
    refuse("zkfs a /mnt -o acl=world:everyone:cdrwa", "expected world:anyone");
    refuse("zkfs a /mnt -o acl=digest:bob:cdrwa", "expected digest:USER:HASH");
    refuse("zkfs a /mnt -o acl=digest:bob:secret:cdrwa", "acl=digest:...: expected");
    refuse("zkfs a /mnt -o acl=sasl:bob:secret:cdrwa", "acl=sasl:...: expected");
    refuse("zkfs a /mnt -o acl=digest:bob:fyVmFCpVbTJYrznoSu1koqYEdr0:r", "not the password");
}

static void test_refusals_repeat_no_password(void **state)
{
    (void)state;
    static const struct {
        const char *line;
        const char *said;
    } cases[] = {
        { "zkfs a /mnt -o auth=digest:bob:hunter2", "auth=...; put the login into a file" },
        { "zkfs a /mnt -o auth=digest:bob:hunter2", "auth_file=FILE" },
        { "zkfs a /mnt -o digest:bob:hunter2", "auth_file=FILE" },
        { "zkfs a /mnt -o password=hunter2", "auth_file=FILE" },
        { "zkfs a /mnt --auth=digest:bob:hunter2", "auth_file=FILE" },
        { "zkfs a /mnt -o tls_password=hunter2", "unknown option: tls_password=..." },
        { "zkfs a /mnt -o auth_file=digest:bob:hunter2", "d...: No such file" },
        { "zkfs a /mnt -o acl=digest:bob:hunter2", "acl=digest:...: expected scheme:id:perms" },
        { "zkfs a /mnt -o acl=auth:bob:hunter2:x", "acl=auth:...: expected scheme:id:perms" },
        { "zkfs bob:hunter2@a:2181 /mnt", "...@a:2181: expected HOST" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct mountd_options o;
        char *error;
        assert_true(parse(&o, cases[i].line, &error) < 0);
        if (strstr(error, "hunter2") != NULL || strstr(error, cases[i].said) == NULL) {
            fail_msg("\"%s\": the error is \"%s\"", cases[i].line, error);
        }
        free(error);
        mountd_options_fini(&o);
    }
}

static void test_help_and_version_need_nothing_else(void **state)
{
    (void)state;
    struct mountd_options o;
    accept(&o, "zkfs --help");
    assert_true(o.help);
    mountd_options_fini(&o);
    accept(&o, "zkfs -V");
    assert_true(o.version);
    mountd_options_fini(&o);
    accept(&o, "zkfs a /mnt --print-config");
    assert_true(o.print_config);
    mountd_options_fini(&o);
}

static void test_auto_unmount_is_known_to_be_given(void **state)
{
    (void)state;
    struct mountd_options o;
    accept(&o, "zkfs a /mnt");
    assert_false(o.has_auto_unmount);
    mountd_options_fini(&o);
    accept(&o, "zkfs a /mnt -o auto_unmount,no_auto_unmount");
    assert_true(o.has_auto_unmount && !o.auto_unmount);
    mountd_options_fini(&o);
    accept(&o, "zkfs a /mnt -o auto_unmount");
    assert_true(o.has_auto_unmount && o.auto_unmount);
    mountd_options_fini(&o);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hosts_and_mountpoint),
        cmocka_unit_test(test_options_go_to_their_part),
        cmocka_unit_test(test_auto_unmount_is_known_to_be_given),
        cmocka_unit_test(test_embedded),
        cmocka_unit_test(test_ids_that_no_server_accepts_are_refused),
        cmocka_unit_test(test_refusals_repeat_no_password),
        cmocka_unit_test(test_as_a_mount_helper),
        cmocka_unit_test(test_help_and_version_need_nothing_else),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
