/* SPDX-License-Identifier: Apache-2.0 */
#include "client/libzookeeper/cork.h"

#include <stdbool.h>

#include "common/assert.h"

int adaptor_send_queue(zhandle_t *zh, int timeout_ms);

static __thread bool is_corked;
static __thread zhandle_t *queued; /* the handle whose I/O thread cork_end must wake, or NULL */

void cork_begin(void)
{
    zk_assert(!is_corked);
    is_corked = true;
}

void cork_end(void)
{
    zk_assert(is_corked);
    is_corked = false;
    if (queued) {
        adaptor_send_queue(queued, 0);
        queued = NULL;
    }
}

int cork_send_queue(zhandle_t *zh, int timeout_ms)
{
    if (!is_corked) {
        return adaptor_send_queue(zh, timeout_ms);
    }
    zk_assert(timeout_ms == 0 && (!queued || queued == zh));
    queued = zh;
    return ZOK;
}
