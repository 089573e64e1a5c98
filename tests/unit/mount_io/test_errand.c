/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "client/base/errno_map.h"
#include "client/zkc/zkc.h"

/* A session that is never opened: every call waits for a connection. */
static struct zkc_options options = { .hosts = "127.0.0.1:2181", .session_timeout_ms = 10000 };
static struct zkc *z;

static int open_session(void **state)
{
    (void)state;
    static const struct zkc_callbacks callbacks;
    z = zkc_new(&options, &callbacks);
    return 0;
}

static int close_session(void **state)
{
    (void)state;
    zkc_free(z);
    return 0;
}

enum { OPEN = 1 };

static void on_done(void *arg, const struct zkc_result *result)
{
    int *rc = arg;
    assert_int_equal(*rc, OPEN); /* one answer to each */
    *rc = result->rc;
}

static size_t count_parked(void)
{
    struct zkc_info info;
    zkc_get_info(z, &info);
    return info.parked;
}

static void test_what_is_withdrawn_is_never_sent(void **state)
{
    (void)state;
    int rcs[] = { OPEN, OPEN, OPEN };
    zkc_create(z, "/a", "", 0, NULL, ZOO_PERSISTENT, -1, 1, on_done, &rcs[0]);
    zkc_delete(z, "/b", -1, 2, on_done, &rcs[1]);
    zkc_set(z, "/c", "", 0, -1, 0, on_done, &rcs[2]);
    assert_int_equal(count_parked(), 3);

    zkc_withdraw(z, 1);
    assert_int_equal(count_parked(), 2);
    zkc_withdraw(z, 3); /* it has been answered, or sent */
    assert_int_equal(count_parked(), 2);

    zkc_stop(z);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(rcs[i], ZCLOSING);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_is_withdrawn_is_never_sent, open_session,
                                        close_session),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
