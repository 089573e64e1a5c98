/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>

#include "common/proto/export.h"
#include "common/proto/opcode.h"

#define BYTES(text) ((struct slice){ (const uint8_t *)(text), sizeof(text) - 1 })

static void assert_text(struct buf *b, const char *expected)
{
    char *text = buf_take_str(b);
    assert_string_equal(text, expected);
    free(text);
}

static void test_values(void **state)
{
    (void)state;
    const struct {
        struct slice data;
        const char *expected;
    } cases[] = {
        { SLICE_NULL, "\"data\":null" },
        { SLICE_EMPTY, "\"data\":\"\"" },
        { BYTES("a\"\\\t\r\n/\xc3\xa9"), "\"data\":\"a\\\"\\\\\\t\\r\\n/\xc3\xa9\"" },
        { BYTES("\0"), "\"base64\":\"AA==\"" },
        { BYTES("\x1b["), "\"base64\":\"G1s=\"" },
        { BYTES("ab\xff"), "\"base64\":\"YWL/\"" },
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buf out = BUF_EMPTY;
        export_put_data(&out, cases[i].data);
        assert_text(&out, cases[i].expected);
    }
}

static bool put_with_digest(struct buf *out, const char *id, int32_t perms)
{
    struct buf acl = BUF_EMPTY;
    acl_encode(&acl, &(struct acl){ perms, BYTES("digest"), slice_of_str(id) });
    struct export_znode znode = {
        BYTES("/a"), BYTES("v"), { 1, { acl.data, (int32_t)acl.len } }, 7
    };
    bool is_exact = export_put_znode(out, &znode);
    buf_fini(&acl);
    return is_exact;
}

static void test_masked_metadata_is_no_loss(void **state)
{
    (void)state;
    struct buf out = BUF_EMPTY;
    assert_true(put_with_digest(&out, "zkfs1;mode=0640;uid=0;gid=33:x", 0));
    assert_text(&out, "{\"path\":\"/a\",\"data\":\"v\","
                      "\"acl\":[\"digest:zkfs1;mode=0640;uid=0;gid=33:-:\"],\"sequence\":7}\n");
    assert_true(put_with_digest(&out, "bob:hash", PERM_READ));
    assert_false(put_with_digest(&out, "bob:x", PERM_READ));
    assert_false(put_with_digest(&out, "b\xff:hash", PERM_READ));
    buf_fini(&out);
}

static void test_order_is_depth_first(void **state)
{
    (void)state;
    static const char *const paths[] = { "/", "/ ", "/a", "/a/z", "/a-b", "/a0", "/\xc3\xa9" };
    for (size_t i = 1; i < sizeof(paths) / sizeof(paths[0]); i++) {
        assert_true(export_compare_paths(slice_of_str(paths[i - 1]), slice_of_str(paths[i])) < 0);
        assert_true(export_compare_paths(slice_of_str(paths[i]), slice_of_str(paths[i - 1])) > 0);
    }
}

static void test_relative_paths_and_sequences(void **state)
{
    (void)state;
    assert_true(slice_eq_str(export_relative_path(BYTES("/a"), BYTES("/a")), "/"));
    assert_true(slice_eq_str(export_relative_path(BYTES("/a"), BYTES("/a/b")), "/b"));
    assert_true(slice_eq_str(export_relative_path(BYTES("/"), BYTES("/a")), "/a"));
    assert_true(slice_eq_str(export_relative_path(BYTES("/"), SLICE_EMPTY), "/"));
    assert_int_equal(export_sequence(-1, 1), 0); /* a new tree's root */
    assert_int_equal(export_sequence(5, 1), 3);
    assert_int_equal(export_sequence(-2, 0), INT32_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_values),
        cmocka_unit_test(test_masked_metadata_is_no_loss),
        cmocka_unit_test(test_order_is_depth_first),
        cmocka_unit_test(test_relative_paths_and_sequences),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
