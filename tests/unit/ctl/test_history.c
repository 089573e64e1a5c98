/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>
#include <sys/stat.h>

#include "ctl/core/history_log.h"
#include "ctl/core/protection.h"

#define HEADER "zkfsctl 1\nfile ../port\n\n"
#define TIME   "2026-12-31T21:06:55Z"

static enum history_fault parse(struct history_log *log, const char *text, int *line)
{
    struct buf bytes = BUF_EMPTY;
    buf_append_str(&bytes, text);
    enum history_fault fault = history_log_parse(log, &bytes, line);
    buf_fini(&bytes);
    return fault;
}

static void assert_text_and_fini(struct history_log *log, const char *expected)
{
    struct buf bytes = BUF_EMPTY;
    history_log_format(log, &bytes);
    char *text = buf_take_str(&bytes);
    assert_string_equal(text, expected);
    free(text);
    history_log_fini(log);
}

static void test_log_has_a_stable_format(void **state)
{
    static const char text[] = HEADER
        "1 " TIME " a pending\n2 " TIME " a dropped\n3 " TIME " a stored\n"
        "4 " TIME " a rolling\n5 " TIME " a applied\n6 " TIME " a failed\n7 " TIME
        " a replaced\n8 " TIME " a restored\n"
        "9 " TIME " a found\n10 " TIME
        " a\\x20b@c\\x0a stored  \xc3\xa4 \\x0a\\x1b[m\\x5c\\x09\\xff\\xc2\\x9b\\xe2\\x80\\xa8\n";
    struct history_log log;
    int line;
    (void)state;
    history_log_init(&log, "../port");
    for (enum history_state s = HISTORY_PENDING; s <= HISTORY_FOUND; s++) {
        history_log_append(&log, TIME, "a", s, "");
    }
    history_log_append(&log, TIME, "a b@c\n", HISTORY_STORED,
                       " \xc3\xa4 \n\033[m\\\t\xff\xc2\x9b\xe2\x80\xa8");
    assert_text_and_fini(&log, text);
    assert_int_equal(parse(&log, text, &line), HISTORY_INTACT);
    assert_text_and_fini(&log, text);
}

static void test_unknown_keys_stay_and_padding_goes(void **state)
{
    struct history_log log;
    int line;
    (void)state;
    assert_int_equal(parse(&log, "zkfsctl 1\nlater 5\nfile a b\n\n7 " TIME " - found\n\n\n", &line),
                     HISTORY_INTACT);
    assert_string_equal(log.file, "a b");
    assert_text_and_fini(&log, "zkfsctl 1\nlater 5\nfile a b\n\n7 " TIME " - found\n");
}

static void test_keep_is_replaced_in_the_header_and_limits_the_copies(void **state)
{
    struct history_log log;
    int line;
    (void)state;
    assert_int_equal(parse(&log, "zkfsctl 1\nkeep 5\nfile a\nlater 1\n\n", &line), HISTORY_INTACT);
    assert_int_equal(history_log_get_keep(&log), 5);
    history_log_set_keep(&log, 30);
    assert_text_and_fini(&log, "zkfsctl 1\nfile a\nlater 1\nkeep 30\n\n");
    history_log_init(&log, "a");
    for (int number = 1; number <= 1100; number++) {
        history_log_append(&log, TIME, "a", HISTORY_STORED, "");
    }
    static const int limits[] = { HISTORY_KEEP_MIN, 30, HISTORY_KEEP_MAX };
    for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
        history_log_set_keep(&log, (size_t)limits[i]);
        assert_true(history_log_is_expired(&log, 1100 - limits[i]));
        assert_false(history_log_is_expired(&log, 1101 - limits[i]));
    }
    history_log_fini(&log);
}

#define STORED_MODE "digest:zkfs1;mode=0644;uid=1;gid=2:x:\n"

static void test_restricted_acl_gains_no_reader(void **state)
{
    static const struct {
        const char *acl, *limit;
        bool is_wider;
        const char *restricted;
    } cases[] = {
        { "world:anyone:cdrwa\n" STORED_MODE, "digest:ann:h:ra\ndigest:zkfs1;mode=0600:x:\n", true,
          "digest:ann:h:ra\n" STORED_MODE },
        { "digest:ann:h:ra\ndigest:bob:h:r\nip:::1:w\n", "digest:ann:h:r\ndigest:eve:h:r\n", true,
          "digest:ann:h:ra\nip:::1:w\n" },
        { "digest:bob:h:r\n", "digest:ann:h:r\n", true, NULL },
        { "world:anyone:r\n", "digest:ann:x:r\n", true, NULL },
        { "digest:ann:x:r\n", "digest:ann:x:r\n", false, NULL },
        { "digest:ann:h:r\n", "world:anyone:r\n", false, "digest:ann:h:r\n" },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct protection p = { .acl = (char *)cases[i].acl };
        const struct protection limit = { .acl = (char *)cases[i].limit };
        char *acl = protection_restrict_acl(&p, &limit);
        assert_int_equal(protection_acl_is_wider(&p, &limit), cases[i].is_wider);
        assert_string_equal(acl ? acl : "-", cases[i].restricted ? cases[i].restricted : "-");
        free(acl);
    }
}

static void test_stored_mode_does_not_override_a_narrower_one(void **state)
{
    struct protection p = { .mode = S_IFREG, .acl = strdup("world:anyone:r\n" STORED_MODE) };
    (void)state;
    protection_apply_metadata(&p);
    protection_set_mode(&p, 0744);
    assert_string_equal(p.acl, "world:anyone:r\n" STORED_MODE);
    protection_set_mode(&p, 0600);
    assert_string_equal(p.acl, "world:anyone:r\n");
    assert_int_equal(p.mode, S_IFREG | 0600);
    assert_false(p.has_metadata);
    free(p.acl);
}

static void test_damage_is_reported_with_its_line(void **state)
{
    static const struct {
        const char *text;
        int line;
    } cases[] = {
        { "hello\n", 1 },
        { "zkfsctl 1\nfile a\nkeep 1\n\n", 3 },
        { "zkfsctl 1\nfile a\nkeep 1001\n\n", 3 },
        { "zkfsctl 1\nfile a\nkeep all\n\n", 3 },
        { "zkfsctl 1\nkeep 5\nkeep 5\nfile a\n\n", 3 },
        { "zkfsctl 1\nstate failed\n\n", 3 },
        { "zkfsctl 1\nfile a\n", 3 },
        { "zkfsctl 1\nfile a\nfile b\n\n", 3 },
        { "zkfsctl 1\nfile a\n1 " TIME " - found\n\n", 3 },
        { HEADER "1 " TIME " - found", 4 },
        { HEADER "1 " TIME " -\n", 4 },
        { HEADER "1 " TIME "  found\n", 4 },
        { HEADER "1 " TIME " - lost\n", 4 },
        { HEADER "1 " TIME " - found \033\n", 4 },
        { HEADER "1 2026 - found\n", 4 },
        { HEADER "01 " TIME " - found\n", 4 },
        { HEADER "9223372036854775807 " TIME " - found\n", 4 },
        { HEADER "2 " TIME " - found\n2 " TIME " - found\n", 5 },
    };
    struct history_log log;
    int line;
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(parse(&log, cases[i].text, &line), HISTORY_DAMAGED);
        assert_int_equal(line, cases[i].line);
        history_log_fini(&log);
    }
    assert_int_equal(parse(&log, "zkfsctl 2\n\1", &line), HISTORY_NEWER);
    history_log_fini(&log);
}

static void test_full_log_fits_in_a_znode_and_unstored_values_displace_no_copy(void **state)
{
    struct history_log log;
    struct buf text = BUF_EMPTY;
    char words[1000] = "";
    (void)state;
    memset(words, 'w', sizeof(words) - 1);
    history_log_init(&log, "../port");
    for (int number = 1; number <= 1130; number++) {
        history_log_append(&log, TIME, words, number <= 1100 ? HISTORY_RESTORED : HISTORY_DROPPED,
                           words);
    }
    history_log_append(&log, TIME, words, HISTORY_PENDING, words);
    history_log_format(&log, &text);
    assert_in_range(text.len, 700000, 800000);
    assert_int_equal(log.entries[0].number, 132);
    for (int number = 1; number <= 1140; number++) {
        assert_int_equal(history_log_is_expired(&log, number),
                         number <= 1080 || (number > 1100 && number <= 1130));
    }
    buf_fini(&text);
    history_log_fini(&log);
}

static void test_skipped_number_never_expires(void **state)
{
    struct history_log log;
    (void)state;
    history_log_init(&log, "a");
    history_log_set_keep(&log, HISTORY_KEEP_MIN);
    for (int i = 0; i < 4; i++) {
        log.last_taken = i == 1 ? 2 : 0;
        history_log_append(&log, TIME, "a", HISTORY_STORED, "");
    }
    for (int number = 1; number <= 6; number++) {
        assert_int_equal(history_log_is_expired(&log, number), number == 1 || number == 3);
    }
    history_log_fini(&log);
}

static void test_file_is_named_relative_to_the_history(void **state)
{
    static const char *const cases[][3] = {
        { "/history", "/port", "../port" },
        { "/a/b/h", "/a/bc/f", "../../bc/f" },
        { "/a/f.history", "/a/f", "../f" },
        { "/a/f", "/a/f\\", "../f\\x5c" },
        { "/", "/f", "f" },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *name = history_log_name_file(cases[i][0], cases[i][1]);
        assert_string_equal(name, cases[i][2]);
        free(name);
    }
}

static void test_acls_are_compared_by_their_readers(void **state)
{
    const struct protection open = { .acl = (char[]){ "world:anyone:r\n" } };
    const struct protection ann = { .acl = (char[]){ "digest:ann:r=:cdrwa\nworld:anyone:w\n" } };
    const struct protection both = { .acl = (char[]){ "ip:::1:r\ndigest:ann:r=:r\n" } };
    const struct protection masked = { .acl = (char[]){ "digest:ann:x:r\n" } };
    (void)state;
    assert_true(protection_acl_is_within(&both, &open));
    assert_true(protection_acl_is_within(&ann, &both));
    assert_false(protection_acl_is_within(&both, &ann));
    assert_false(protection_acl_is_within(&open, &ann));
    assert_false(protection_acl_is_within(&masked, &masked));
    assert_true(protection_is_masked(&masked));
    assert_false(protection_is_masked(&both));
}

static void test_modes_are_compared_by_their_readers(void **state)
{
    static const struct {
        struct protection p;
        bool is_within;
    } cases[] = {
        { { S_IFDIR | 0750, 5, 6, NULL, true }, true },
        { { S_IFDIR | 0751, 5, 6, NULL, true }, false },
        { { S_IFDIR | 0710, 5, 7, NULL, true }, false },
        { { S_IFDIR | 0700, 9, 7, NULL, true }, true },
        { { S_IFDIR | 0700, 8, 6, NULL, true }, false },
        { { S_IFREG | 0640, 0, 6, NULL, true }, true },
        { { S_IFREG | 0644, 5, 6, NULL, true }, false },
    };
    struct protection limit = { .mode = S_IFDIR | 0755,
                                .acl = (char[]){
                                    "world:anyone:r\ndigest:zkfs1;mode=0750;uid=5;gid=6:x:\n" } };
    (void)state;
    assert_false(protection_is_masked(&limit));
    protection_apply_metadata(&limit);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(protection_mode_is_within(&cases[i].p, &limit, 9), cases[i].is_within);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_log_has_a_stable_format),
        cmocka_unit_test(test_unknown_keys_stay_and_padding_goes),
        cmocka_unit_test(test_keep_is_replaced_in_the_header_and_limits_the_copies),
        cmocka_unit_test(test_restricted_acl_gains_no_reader),
        cmocka_unit_test(test_stored_mode_does_not_override_a_narrower_one),
        cmocka_unit_test(test_damage_is_reported_with_its_line),
        cmocka_unit_test(test_full_log_fits_in_a_znode_and_unstored_values_displace_no_copy),
        cmocka_unit_test(test_skipped_number_never_expires),
        cmocka_unit_test(test_file_is_named_relative_to_the_history),
        cmocka_unit_test(test_acls_are_compared_by_their_readers),
        cmocka_unit_test(test_modes_are_compared_by_their_readers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
