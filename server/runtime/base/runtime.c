/* SPDX-License-Identifier: Apache-2.0 */
#include "server/runtime/base/runtime.h"

#include "common/clock.h"

void runtime_step(struct runtime *rt, struct peer_event *ev)
{
    ev->now_ms = clock_now_ms();
    ev->wall_ms = clock_wall_ms();
    peer_step(rt->peer, ev);
    runtime_after_step(rt);
}

void runtime_step_zab(struct runtime *rt, struct zab_event *event)
{
    struct peer_event ev = { .type = PEER_ZAB, .zab = event };
    runtime_step(rt, &ev);
}

void runtime_after_step(struct runtime *rt)
{
    rt->after_step(rt->arg);
}

void runtime_fail(struct runtime *rt, int err)
{
    rt->failure = err;
    loop_stop(&rt->loop);
}

int runtime_open_client_tls(struct runtime *rt)
{
    const struct config *cfg = rt->cfg;
    return rt->client_tls.context ? 0
                                  : tls_source_open(&rt->client_tls, &rt->loop, "ssl",
                                                    &cfg->client_tls, cfg->client_cert_reload);
}
