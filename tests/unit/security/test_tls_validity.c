/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>

#include "common/security/tls_validity.h"
#include "client/zkc/zkc_expiry.h"
#include "tests/lib/certificates.h"
#include "tests/unit/fake_clock.h"

enum { DAY_S = 24 * 3600, HOUR_MS = 3600 * 1000, WARN_S = 10 * DAY_S, END_S = 20 * DAY_S };

static const struct tls_validity valid = { .not_before_s = 100,
                                           .not_after_s = END_S,
                                           .warn_from_s = WARN_S };

static void test_one_warning_a_day_and_one_at_expiry(void **state)
{
    (void)state;
    struct tls_validity_warning w = { 0 };
    assert_false(tls_validity_warning_is_due(&w, &valid, WARN_S - 1));
    assert_true(tls_validity_warning_is_due(&w, &valid, WARN_S));
    assert_false(tls_validity_warning_is_due(&w, &valid, WARN_S + DAY_S - 1));
    assert_true(tls_validity_warning_is_due(&w, &valid, WARN_S + DAY_S));
    assert_true(tls_validity_warning_is_due(&w, &valid, END_S - 1));
    assert_true(tls_validity_warning_is_due(&w, &valid, END_S));
    assert_false(tls_validity_warning_is_due(&w, &(struct tls_validity){ 0 }, END_S));
}

static void test_only_a_valid_certificate_is_protected(void **state)
{
    (void)state;
    const struct tls_validity expired = { .not_before_s = 1, .not_after_s = 50 };
    assert_false(tls_validity_may_replace(&valid, &expired, END_S - 1));
    assert_true(tls_validity_may_replace(&valid, &expired, END_S));
    assert_false(tls_validity_may_replace(&expired, &valid, 49));
    assert_true(tls_validity_may_replace(&expired, &valid, 100));
}

/* The file is renewed while the mount stays connected. */
static void test_a_mount_reads_its_certificate_every_hour(void **state)
{
    (void)state;
    struct certificates made;
    certificates_init(&made);
    free(certificates_write(&made, "client", NULL, NULL));
    struct security s = { .has_tls = true, .files = certificates_options(&made, "client", 0) };
    struct tls_context *current = NULL;
    assert_null(security_reload_tls(&s, &current));
    int64_t of_file_s = current->validity.not_after_s;
    current->validity.not_after_s -= 60;

    struct zkc_expiry e = { 0 };
    zkc_expiry_check(&e, &s, current);
    fake_clock_ms += HOUR_MS - 1;
    zkc_expiry_check(&e, &s, current);
    assert_int_equal(atomic_load(&e.not_after_s), of_file_s - 60);
    fake_clock_ms += 1;
    zkc_expiry_check(&e, &s, current);
    assert_int_equal(atomic_load(&e.not_after_s), of_file_s);
    tls_context_unref(current);
    certificates_free_options(&s.files);
    certificates_fini(&made);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_warning_a_day_and_one_at_expiry),
        cmocka_unit_test(test_only_a_valid_certificate_is_protected),
        cmocka_unit_test(test_a_mount_reads_its_certificate_every_hour),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
