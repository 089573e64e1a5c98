/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>

#include "cli/export_parser.h"
#include "common/xalloc.h"

/* Single quotes stand for double quotes. */
#define HEADER      "{'format':'zkfs-export','version':1}\n"
#define END         "{'end':true}\n"
#define ACL         "'acl':['world:anyone:r']"
#define ZNODE(path) "{'path':'" path "','data':null," ACL "}\n"
#define ROOT(rest)  HEADER "{'path':'/'," rest "}\n" END

/* Returns "LINE: CAUSE", or "" for a valid export; the caller frees it. */
static char *check(const char *quoted, size_t len)
{
    char *text = xstrndup(quoted, len);
    for (char *at = text; (at = strchr(at, '\''));) {
        *at = '"';
    }
    struct export_parser p = { .line = 0 };
    bool ok = true;
    for (const char *at = text; ok && *at;) {
        size_t line = strcspn(at, "\n");
        line += at[line] == '\n';
        ok = export_parser_feed(&p, at, line) != EXPORT_LINE_ERROR;
        at += line;
    }
    char *result =
        ok && export_parser_finish(&p) ? xstrdup("") : xasprintf("%zu: %s", p.line, p.error);
    export_parser_fini(&p);
    free(text);
    return result;
}

static void test_utf16_is_refused_with_its_cause(void **state)
{
    (void)state;
    struct export_parser p = { .line = 0 };
    assert_int_equal(export_parser_feed(&p, "\xff\xfe{", 4), EXPORT_LINE_ERROR);
    assert_non_null(strstr(p.error, "UTF-16; save it as UTF-8"));
    export_parser_fini(&p);
}

static void test_errors_have_line_and_cause(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        { "", "1: the input is empty" },
        { "hello\n", "1: invalid JSON at column" },
        { "\x1f\x8b\x08", "1: the file is compressed with gzip" },
        { "BZh91AY", "1: the file is compressed with bzip2" },
        { "ZKSN", "1: the file is a snapshot" },
        { "{\r\n", "1: the record does not end in this line; if the export is pretty-printed" },
        { HEADER "{'path':'/',\n", "2: the record does not end in this line" },
        { "[\n", "1: the file is one JSON array" },
        { "[{'end':true}]", "1: the file is one JSON array" },
        { "[]\n", "1: expected a JSON object" },
        { ZNODE("/"), "1: not an export" },
        { "{'format':'zkfs-export','version':2,'new':1}\n", "1: unsupported format version" },
        { HEADER END, "2: the export has no znode" },
        { HEADER ZNODE("/"), "2: the export is truncated" },
        { HEADER "{'path':'/", "2: the export is truncated" },
        { HEADER ZNODE("/") END HEADER, "4: text after the end" },
        { HEADER ZNODE("/a"), "2: the first znode" },
        { HEADER ZNODE("/") ZNODE("/.."), "3: \"path\" must be" },
        { HEADER ZNODE("/") ZNODE("/a\\u0000"), "3: \"path\" must be" },
        { HEADER ZNODE("/") ZNODE("/a") ZNODE("/a"), "4: duplicate path" },
        { HEADER ZNODE("/") ZNODE("/b") ZNODE("/a"), "4: the path is out of order" },
        { HEADER ZNODE("/") ZNODE("/a") ZNODE("/ab/c"), "4: the parent of this znode is missing" },
        { HEADER ZNODE("/") "{'path':'/a','unreadable':true}\n" ZNODE("/a/b"), "4: the parent is" },
        { ROOT(ACL), "2: expected either" },
        { ROOT("'data':'','base64':''," ACL), "2: expected either" },
        { ROOT("'data':'','data':''," ACL), "2: invalid JSON" },
        { ROOT("'data':1," ACL), "2: \"data\" must be" },
        { ROOT("'base64':'AA=A'," ACL), "2: \"base64\" is not" },
        { ROOT("'base64':'AAA'," ACL), "2: \"base64\" is not" },
        { ROOT("'data':''"), "2: \"acl\" must be" },
        { ROOT("'data':'','acl':['world:anyone']"), "2: an ACL entry" },
        { ROOT("'data':'','acl':['world:anyone:rx']"), "2: expected scheme:id:perms" },
        { ROOT("'data':'','sequence':-1," ACL), "2: \"sequence\" must be" },
        { ROOT("'data':'','\\u001bttl':1," ACL), "2: unexpected key \"?ttl\"" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *result = check(cases[i][0], strlen(cases[i][0]));
        result[strnlen(result, strlen(cases[i][1]))] = '\0';
        assert_string_equal(result, cases[i][1]);
        free(result);
    }
}

static void test_every_truncation_is_refused(void **state)
{
    (void)state;
    static const char text[] = HEADER ZNODE("/") ZNODE("/a") ZNODE("/a/b") ZNODE("/a-b") END;
    for (size_t len = 0; len <= strlen(text); len++) {
        char *result = check(text, len);
        assert_int_equal(*result == '\0',
                         len >= strlen(text) - 1); /* the last newline is optional */
        free(result);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_utf16_is_refused_with_its_cause),
        cmocka_unit_test(test_errors_have_line_and_cause),
        cmocka_unit_test(test_every_truncation_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
