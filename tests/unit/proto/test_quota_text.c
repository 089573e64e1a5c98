/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/proto/quota_text.h"

static void test_quota_texts(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "count=5,bytes=100=;byteHardLimit=-1;countHardLimit=10",
        "count=0,bytes=0",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct quota_limits limits = quota_text_parse(texts[i], strlen(texts[i]));
        struct buf out = BUF_EMPTY;
        quota_text_print(&limits, &out);
        char *text = buf_take_str(&out);
        assert_string_equal(text, texts[i]);
        free(text);
    }
    struct quota_limits odd = quota_text_parse("bytes=,x=3,count", 16);
    assert_int_equal(odd.bytes, -1);
    assert_int_equal(odd.count, -1);
    assert_int_equal(quota_text_parse("count=x", 7).count, -1);
    assert_int_equal(quota_text_parse("count=12", 7).count, 1);
    assert_false(quota_text_parse(NULL, 0).has_hard);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_quota_texts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
