/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "common/thread_queue.h"

static void test_closed_queue_takes_nothing_more(void **state)
{
    (void)state;
    struct thread_queue q;
    struct queue_item first;
    struct queue_item second;
    assert_int_equal(thread_queue_init(&q), 0);
    assert_true(thread_queue_try_push(&q, &first));
    thread_queue_close(&q);
    assert_false(thread_queue_try_push(&q, &second));
    assert_ptr_equal(thread_queue_pop_all(&q), &first);
    assert_null(first.next);
    assert_null(thread_queue_pop_wait(&q, -1));
    thread_queue_fini(&q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_closed_queue_takes_nothing_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
