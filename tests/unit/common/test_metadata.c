/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/proto/metadata.h"

static void test_valid_entries(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        { "zkfs1;mode=0640;uid=0;gid=33:-", "rw-r----- (0640), uid 0, gid 33" },
        { "zkfs1;mode=7654;uid=4294967294;gid=4294967294:-",
          "rwSr-sr-T (7654), uid 4294967294, gid 4294967294" },
        { "zkfs1;mode=0777;uid=1;gid=2;type=link:-", "symbolic link, uid 1, gid 2" },
        { "zkfs1;mode=00644;uid=1;gid=2:-", "rw-r--r-- (0644), uid 1, gid 2" },
        { "zkfs1;mode=0600;uid=1;gid=2;type=fifo:-", "fifo, rw------- (0600), uid 1, gid 2" },
        { "zkfs1;mode=0755;uid=1;gid=2;type=socket:-", "socket, rwxr-xr-x (0755), uid 1, gid 2" },
        { "zkfs1;mode=0660;uid=0;gid=6;type=block;rdev=8.1:-",
          "block device 8:1, rw-rw---- (0660), uid 0, gid 6" },
        { "zkfs1;mode=00000;uid=4294967294;gid=4294967294;type=char;rdev=4095.1048575:-",
          "character device 4095:1048575, --------- (0000), uid 4294967294, gid 4294967294" },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char text[METADATA_TEXT_SIZE];
        const struct metadata m = metadata_parse(rows[i][0], 0);
        metadata_format(&m, text);
        assert_string_equal(text, rows[i][0]);
        metadata_describe(&m, text);
        assert_string_equal(text, rows[i][1]);
    }
    assert_int_equal(metadata_parse("zkfs1;mode=0600;uid=0;gid=0:x", 0).mode, 0600);
}

static void test_invalid_entries(void **state)
{
    (void)state;
    static const char *const ids[] = {
        "zkfs2;mode=0644;uid=0;gid=0:-",
        "zkfs1;mode=0648;uid=0;gid=0:-",
        "zkfs1;mode=10000;uid=0;gid=0:-",
        "zkfs1;mode=;uid=0;gid=0:-",
        "zkfs1;mode=0644;uid=-1;gid=0:-",
        "zkfs1;mode=0644;uid=4294967295;gid=0:-",
        "zkfs1;mode=0644;uid=0;gid=0;type=door:-",
        "zkfs1;mode=0644;uid=0:-",
        "zkfs1;mode=0644;uid=0;gid=0;type=char:-",
        "zkfs1;mode=0644;uid=0;gid=0;type=fifo;rdev=1.3:-",
        "zkfs1;mode=0644;uid=0;gid=0;type=char;rdev=4096.0:-",
        "zkfs1;mode=0644;uid=0;gid=0;type=char;rdev=0.1048576:-",
        "zkfs1;mode=0644;uid=0;gid=0;type=link;type=fifo:-",
    };
    for (size_t i = 0; i < sizeof(ids) / sizeof(ids[0]); i++) {
        assert_true(metadata_is_entry("digest", ids[i]));
        assert_int_equal(metadata_parse(ids[i], 0).state, METADATA_INVALID);
    }
    assert_int_equal(metadata_parse("zkfs1;mode=0644;uid=0;gid=0:-", 1).state, METADATA_INVALID);
}

static void test_users_are_not_metadata(void **state)
{
    (void)state;
    assert_false(metadata_is_entry("digest", "zkfs:hash"));
    assert_false(metadata_is_entry("digest", "zkfs1:hash"));
    assert_false(metadata_is_entry("sasl", "zkfs1;mode=0644;uid=0;gid=0:-"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_valid_entries),
        cmocka_unit_test(test_invalid_entries),
        cmocka_unit_test(test_users_are_not_metadata),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
