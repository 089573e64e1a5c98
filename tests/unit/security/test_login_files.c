/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <cmocka.h>

#include "common/xalloc.h"
#include "client/login_files.h"
#include "client/security.h"

struct fixture {
    char path[32];
    struct security security;
    struct login_files files;
};

/* As an editor does: another file takes the old one's place. */
static void write_file(const struct fixture *f, const char *text)
{
    char *other = xasprintf("%s.new", f->path);
    FILE *file = fopen(other, "we");
    assert_non_null(file);
    assert_int_equal(fchmod(fileno(file), 0600), 0);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(rename(other, f->path), 0);
    free(other);
}

static int setup(void **state)
{
    struct fixture *f = xcalloc(1, sizeof(*f));
    strcpy(f->path, "/tmp/test_login_files.XXXXXX");
    close(mkstemp(f->path));
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    security_fini(&f->security);
    unlink(f->path);
    free(f);
    return 0;
}

static const char *login(const struct fixture *f)
{
    return auth_list_find(&f->security.auths, "sasl");
}

static void test_a_new_password_counts(void **state)
{
    struct fixture *f = *state;
    char *error = NULL;
    write_file(f, "sasl:bob:old\n");
    assert_int_equal(auth_file_read(f->path, &f->security.auths, &error), 0);
    login_files_begin(&f->files, f->path, &f->security);
    assert_false(login_files_reload(&f->files, &f->security, &error));
    write_file(f, "digest:a:b\nsasl:bob:new\n");
    assert_true(login_files_reload(&f->files, &f->security, &error));
    assert_string_equal(login(f), "bob:new");
    assert_false(login_files_reload(&f->files, &f->security, &error));
    assert_null(error);
}

/* The old login stays, and the reason is told once for each change. */
static void test_a_file_of_no_use_changes_nothing(void **state)
{
    struct fixture *f = *state;
    char *error = NULL;
    auth_list_add(&f->security.auths, "sasl", "bob:old");
    login_files_begin(&f->files, f->path, &f->security);
    static const char *const texts[] = { "digest:a:b\n", "sasl:bob\n", "what?\n" };
    static const char *const reasons[] = { "there is no login", "sasl:USER:PASSWORD", "line 1" };
    for (int i = 0; i < 3; i++) {
        write_file(f, texts[i]);
        assert_false(login_files_reload(&f->files, &f->security, &error));
        assert_non_null(error);
        assert_non_null(strstr(error, reasons[i]));
        free(error);
        error = NULL;
        assert_false(login_files_reload(&f->files, &f->security, &error));
        assert_null(error);
        assert_string_equal(login(f), "bob:old");
    }
}

static void test_the_file_of_java(void **state)
{
    struct fixture *f = *state;
    char *error = NULL;
    static const char section[] =
        "Client { org.apache.zookeeper.server.auth.DigestLoginModule required\n"
        "username=\"bob\" password=\"%s\"; };";
    char *text = xasprintf(section, "old");
    write_file(f, text);
    free(text);
    f->security.jaas = xstrdup(f->path);
    assert_int_equal(security_read_jaas(&f->security, &error), 0);
    login_files_begin(&f->files, NULL, &f->security);
    text = xasprintf(section, "new");
    write_file(f, text);
    free(text);
    assert_true(login_files_reload(&f->files, &f->security, &error));
    assert_string_equal(login(f), "bob:new");
}

static void test_an_empty_jaas_section_keeps_the_old_login(void **state)
{
    struct fixture *f = *state;
    char *error = NULL;
    auth_list_add(&f->security.auths, "sasl", "bob:old");
    f->security.jaas = xstrdup(f->path);
    login_files_begin(&f->files, NULL, &f->security);
    write_file(f, "Client { };");
    assert_false(login_files_reload(&f->files, &f->security, &error));
    assert_non_null(strstr(error, "Client: the section has no login module"));
    assert_string_equal(login(f), "bob:old");
    free(error);
}

static void test_a_bad_auth_file_leaves_the_list_empty(void **state)
{
    struct fixture *f = *state;
    char *error = NULL;
    write_file(f, "digest:a:b\nwhat?\n");
    assert_true(auth_file_read(f->path, &f->security.auths, &error) < 0);
    free(error);
    assert_int_equal(f->security.auths.count, 0);
}

static void test_auth_file_with_any_line_ends(void **state)
{
    struct fixture *f = *state;
    char *error = NULL;
    write_file(f, "# users\rdigest:a:b\r\n\xef\xbb\xbf  digest:c:d\rsasl:bob:pw");
    assert_int_equal(auth_file_read(f->path, &f->security.auths, &error), 0);
    assert_int_equal(f->security.auths.count, 3);
    assert_string_equal(f->security.auths.entry[1].credentials, "c:d");
    assert_string_equal(login(f), "bob:pw");
}

static void test_auth_file_errors_have_line_and_cause(void **state)
{
    struct fixture *f = *state;
    static const char *const cases[][2] = {
        { "digest:a:b\r\n\r\nSASL:bob:pw\r\n", ": line 3: write the scheme in lower case" },
        { "digest:a:b\rsasl:bob\r",
          ": line 2: an identity of the scheme sasl is sasl:USER:PASSWORD" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *error = NULL;
        write_file(f, cases[i][0]);
        assert_true(auth_file_read(f->path, &f->security.auths, &error) < 0);
        assert_string_equal(error + strlen(f->path), cases[i][1]);
        free(error);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_new_password_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_file_of_no_use_changes_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_auth_file_with_any_line_ends, setup, teardown),
        cmocka_unit_test_setup_teardown(test_auth_file_errors_have_line_and_cause, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_file_of_java, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_bad_auth_file_leaves_the_list_empty, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_empty_jaas_section_keeps_the_old_login, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
