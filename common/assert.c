/* SPDX-License-Identifier: Apache-2.0 */
#include "common/assert.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/log.h"

struct failed_assertion {
    const char *cond;
    const char *file;
    int line;
    const char *func;
};

static void print_failure(void *arg)
{
    const struct failed_assertion *a = arg;
    fprintf(stderr, "assertion failed: %s at %s:%d in %s\n", a->cond, a->file, a->line, a->func);
}

void zk_assert_fail(const char *cond, const char *file, int line, const char *func)
{
    log_relay(print_failure, &(struct failed_assertion){ cond, file, line, func });
    abort();
}
