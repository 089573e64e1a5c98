/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>

#include "common/security/jaas_file.h"
#include "common/xalloc.h"

/* Parses a copy, whose end is that of its memory: the sanitizers see who reads behind it. */
struct parsed {
    char *text;
    struct jaas_section section;
    char *error;
    int status;
};

static struct parsed parse(const char *text, const char *name)
{
    size_t len = strlen(text);
    struct parsed p = { .text = xmalloc(len ? len : 1) };
    memcpy(p.text, text, len);
    p.status = jaas_parse(p.text, len, "jaas.conf", name, &p.section, &p.error);
    return p;
}

static void done(struct parsed *p)
{
    jaas_section_fini(&p->section);
    free(p->error);
    free(p->text);
}

#define DIGEST "org.apache.zookeeper.server.auth.DigestLoginModule"

static const char users_file[] = "// of ours\n"
                                 "KafkaServer { a.B required x=1a; };\n"
                                 "Server {\n"
                                 "  " DIGEST " required\n"
                                 "  user_super=\"admin \\\"secret\\\\\" /* all of it */\n"
                                 "  \"user_a@b\" = \"#;}\" user_bob=bobsecret;\n"
                                 "};\n";

static void test_options_of_the_section_that_is_asked_for(void **state)
{
    (void)state;
    /* x=1a is no word: Java refuses the file. */
    struct parsed p = parse(users_file, "Server");
    assert_int_equal(p.status, -1);
    done(&p);
    p = parse(strstr(users_file, "Server {\n"), "Server");
    assert_int_equal(p.status, 1);
    assert_string_equal(p.section.module, DIGEST);
    assert_int_equal(p.section.option_count, 3);
    assert_string_equal(jaas_get(&p.section, "user_super"), "admin \"secret\\");
    assert_string_equal(jaas_get(&p.section, "user_a@b"), "#;}");
    assert_string_equal(jaas_get(&p.section, "user_bob"), "bobsecret");
    assert_null(jaas_get(&p.section, "user_eve"));
    done(&p);
}

static void test_other_sections_are_skipped(void **state)
{
    (void)state;
    static const char text[] = "KafkaServer { a.B required keyTab=\"${home}/x\"; c.D optional; };\n"
                               "Client { a.B REQUIRED useKeyTab=true; c.D sufficient a=b a=c; };";
    struct parsed p = parse(text, "Client");
    assert_int_equal(p.status, 1);
    assert_string_equal(p.section.module, "a.B");
    assert_string_equal(jaas_get(&p.section, "useKeyTab"), "true");
    assert_string_equal(jaas_get(&p.section, "a"), "c"); /* the last one counts */
    done(&p);
    p = parse(text, "client");
    assert_int_equal(p.status, 0);
    done(&p);
}

static void test_words_and_values(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *value; /* NULL: refused */
    } cases[] = {
        { "plain", "plain" },
        { "a-b.c_9*", "a-b.c_9*" },
        { "\xc3\xbc", "\xc3\xbc" },
        { "\"\"", "" },
        { "\"\xe2\x80\x9cs3cret\xe2\x80\x9d\"", "\xe2\x80\x9cs3cret\xe2\x80\x9d" },
        { "\"a\\tb\\101\\q\"", "a\tbAq" },
        { "\"${/}etc${/}x\"", "/etc/x" },
        { "\"a${b\"", "a${b" },
        { "x/y // the slash begins a comment\n", "x" },
        { "\"${user.home}/x\"", NULL },
        { "1plain", NULL },
        { "'plain'", NULL },
        { "\"plain", NULL },
        { "", NULL },
        { "a#b", NULL },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *text = xasprintf("S{m required o=%s\n;};", cases[i].text);
        struct parsed p = parse(text, "S");
        assert_int_equal(p.status, cases[i].value ? 1 : -1);
        if (cases[i].value) {
            assert_string_equal(jaas_get(&p.section, "o"), cases[i].value);
        }
        done(&p);
        free(text);
    }
}

static void test_errors_name_file_line_and_cause_but_no_password(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        const char *error;
    } cases[] = {
        { "S {\n m required\n user_bob=\"s3cret\"\n};",
          "jaas.conf:4: expected an option, or ; after the last one" },
        { "S {\n m required user_bob s3cret; };",
          "jaas.conf:2: expected = after the name of an "
          "option; a name with other characters needs quotes" },
        { "S {\n m required user_bob=\"s3cret\n; };",
          "jaas.conf:2: unterminated quotes in this line" },
        { "S {\n m required user_bob=4s3cret; };",
          "jaas.conf:2: expected the value of an option: a word, or any text in double quotes" },
        { "S { m needed; };",
          "jaas.conf:1: expected required, requisite, sufficient or optional after the module" },
        { "/*\n*/ S { m required; }\n", "jaas.conf:3: expected ; after the } of a section" },
        { "# mine\nS { };", "jaas.conf:1: expected the name of a section" },
        { "S\n", "jaas.conf:2: expected { after the name of a section" },
        { "S { ; };",
          "jaas.conf:1: expected the class of a login module, or } after the last one" },
        { "S { };\nS { };", "jaas.conf:2: there is a section S already" },
        { "S { m required\n k=\xe2\x80\x9cs3cret\xe2\x80\x9d; };",
          "jaas.conf:2: expected \", not a typographic quote" },
        { "S { m required\n k=\"${a}s3cret\"; };",
          "jaas.conf:2: k: write the value itself in place of ${...}, which refers to a Java "
          "system property" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct parsed p = parse(cases[i].text, "S");
        assert_int_equal(p.status, -1);
        assert_string_equal(p.error, cases[i].error);
        done(&p);
    }
}

static void test_file(void **state)
{
    (void)state;
    char path[] = "/tmp/test_jaas.XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_true(write(fd, "\xef\xbb\xbfS { m required a=b; };", 25) == 25);
    close(fd);
    struct jaas_file f = { 0 };
    char *error = NULL;
    assert_int_equal(jaas_file_read(path, "S", &f, &error), 1);
    assert_string_equal(jaas_get(&f.section, "a"), "b");
    jaas_file_fini(&f);
    assert_int_equal(jaas_file_read(path, "T", &f, &error), 0);
    assert_int_equal(truncate(path, 26), 0); /* appends a NUL byte */
    assert_int_equal(jaas_file_read(path, "S", &f, &error), -1);
    assert_non_null(strstr(error, "UTF-16; save it as UTF-8"));
    free(error);
    unlink(path);
    assert_int_equal(jaas_file_read(path, "S", &f, &error), -1);
    assert_non_null(strstr(error, "No such file"));
    free(error);
    assert_int_equal(jaas_file_read("/dev/zero", "S", &f, &error), -1);
    assert_non_null(strstr(error, "File too large"));
    free(error);
    jaas_file_fini(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_options_of_the_section_that_is_asked_for),
        cmocka_unit_test(test_other_sections_are_skipped),
        cmocka_unit_test(test_words_and_values),
        cmocka_unit_test(test_errors_name_file_line_and_cause_but_no_password),
        cmocka_unit_test(test_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
