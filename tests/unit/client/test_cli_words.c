/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdlib.h>

#include "cli/command_args.h"
#include "cli/path_check.h"
#include "cli/words.h"

#define WORDS_MAX 6

static void test_lines_are_split_as_zkcli_does(void **state)
{
    (void)state;
    static const struct {
        const char *line;
        const char *word[WORDS_MAX];
    } cases[] = {
        { "", { NULL } },
        { "  \t ", { NULL } },
        { "ls /", { "ls", "/" } },
        { "  create   /a\tb ", { "create", "/a", "b" } },
        { "set /a \"two words\"", { "set", "/a", "two words" } },
        { "set /a 'say \"hi\"'", { "set", "/a", "say \"hi\"" } },
        { "set /a it's", { "set", "/a", "it's" } },
        { "set /a \"\"", { "set", "/a", "" } },
        { "set /a \"b\"c", { "set", "/a", "b", "c" } },
        { "set /a \\n", { "set", "/a", "\\n" } },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct words words;
        assert_true(words_split(cases[i].line, &words));
        size_t n = 0;
        for (; cases[i].word[n]; n++) {
            assert_true(n < words.count);
            assert_string_equal(words.word[n], cases[i].word[n]);
        }
        assert_int_equal(words.count, n);
        assert_null(words.word[n]);
        words_free(&words);
    }
    struct words words;
    assert_false(words_split("set /a \"b", &words));
    assert_false(words_split("set /a 'b\"", &words));
}

static void test_the_word_at_the_end_of_a_line(void **state)
{
    (void)state;
    static const struct {
        const char *line;
        size_t start;
        size_t index;
        char quote;
        const char *text;
    } cases[] = {
        { "", 0, 0, 0, "" },
        { "ge", 0, 0, 0, "ge" },
        { "get ", 4, 1, 0, "" },
        { "get /a", 4, 1, 0, "/a" },
        { "get \"/a b", 4, 1, '"', "/a b" },
        { "set '/a b' x", 11, 2, 0, "x" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct last_word word = words_last(cases[i].line);
        assert_int_equal(word.start, cases[i].start);
        assert_int_equal(word.index, cases[i].index);
        assert_int_equal(word.quote, cases[i].quote);
        assert_string_equal(word.text, cases[i].text);
    }
}

/* ---- options --------------------------------------------------------------------------------- */

static const char known[] = "s w v: file:";

static char *parse(struct command_args *args, size_t count, const char *const *words)
{
    return command_args_parse((char *const *)words, count, known, args);
}

static void test_options_may_stand_anywhere(void **state)
{
    (void)state;
    static const char *const forms[][WORDS_MAX] = {
        { "-s", "-v", "5", "/a", "x" }, { "/a", "-v", "5", "x", "-s" },   { "-sv5", "/a", "x" },
        { "/a", "x", "-v=5", "-s" },    { "-s", "-v5", "--", "/a", "x" },
    };
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        size_t count = 0;
        while (count < WORDS_MAX && forms[i][count]) {
            count++;
        }
        struct command_args args;
        assert_null(parse(&args, count, forms[i]));
        assert_int_equal(args.operand_count, 2);
        assert_string_equal(args.operand[0], "/a");
        assert_string_equal(args.operand[1], "x");
        assert_null(args.operand[2]);
        assert_true(command_args_has(&args, "s"));
        assert_false(command_args_has(&args, "w"));
        assert_string_equal(command_args_value(&args, "v"), "5");
        assert_null(command_args_value(&args, "file"));
        command_args_free(&args);
    }
}

static void test_what_only_looks_like_an_option(void **state)
{
    (void)state;
    static const char *const words[] = { "-v", "-1", "-", "--", "-s", "--" };
    struct command_args args;
    assert_null(parse(&args, 6, words));
    assert_string_equal(command_args_value(&args, "v"), "-1");
    assert_int_equal(args.operand_count, 3);
    assert_string_equal(args.operand[0], "-");
    assert_string_equal(args.operand[1], "-s");
    assert_string_equal(args.operand[2], "--");
    assert_false(command_args_has(&args, "s"));
    command_args_free(&args);
}

static void test_wrong_options_are_named(void **state)
{
    (void)state;
    static const struct {
        const char *word[2];
        size_t count;
        const char *fault;
    } cases[] = {
        { { "-z" }, 1, "Unrecognized option: -z" },
        { { "-sz" }, 1, "Unrecognized option: -sz" },
        { { "-s=1" }, 1, "Unrecognized option: -s=1" },
        { { "-7" }, 1, "Unrecognized option: -7" },
        { { "-v" }, 1, "Missing argument for option: v" },
        { { "-v", "-s" }, 2, "Missing argument for option: v" },
        { { "-file" }, 1, "Missing argument for option: file" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct command_args args;
        char *fault = parse(&args, cases[i].count, cases[i].word);
        assert_non_null(fault);
        assert_string_equal(fault, cases[i].fault);
        free(fault);
    }
}

/* ---- paths: the texts are the Java client's -------------------------------------------------- */

static void test_what_is_wrong_with_a_path(void **state)
{
    (void)state;
    static const struct {
        const char *path;
        const char *fault; /* NULL: nothing */
    } cases[] = {
        { "/", NULL },
        { "/a/b.c/..d/...", NULL },
        { "/\xc3\xa9 \xe6\x97\xa5", NULL },
        { "", "Path length must be > 0" },
        { "a", "Path must start with / character" },
        { "/a/", "Path must not end with / character" },
        { "/a//b", "Invalid path string \"/a//b\" caused by empty node name specified @3" },
        { "/..", "Invalid path string \"/..\" caused by relative paths not allowed @2" },
        { "/\xc3\xa9/./c",
          "Invalid path string \"/\xc3\xa9/./c\" caused by relative paths not allowed @3" },
        { "/a\x01", "Invalid path string \"/a\x01\" caused by invalid character @2" },
        { "/\xff", "Invalid path string \"/\xff\" caused by invalid character @1" },
        { "/\xf0\x9f\x98\x80",
          "Invalid path string \"/\xf0\x9f\x98\x80\" caused by invalid character @1" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *fault = path_check(cases[i].path);
        if (cases[i].fault) {
            assert_non_null(fault);
            assert_string_equal(fault, cases[i].fault);
        } else {
            assert_null(fault);
        }
        free(fault);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lines_are_split_as_zkcli_does),
        cmocka_unit_test(test_the_word_at_the_end_of_a_line),
        cmocka_unit_test(test_options_may_stand_anywhere),
        cmocka_unit_test(test_what_only_looks_like_an_option),
        cmocka_unit_test(test_wrong_options_are_named),
        cmocka_unit_test(test_what_is_wrong_with_a_path),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
