/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/ticket_renewer.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/worker.h"
#include "common/xalloc.h"

enum {
    TICK_MS = 500,
    /* The longest pause between renewal jobs. It also limits how long a new member goes without a
     * ticket. */
    PAUSE_S_MAX = 60,
};

struct ticket_renewer {
    struct loop *loop;
    const struct members *members;
    const struct sasl_identity *identity;
    struct loop_timer timer;
    struct worker worker;
    _Atomic int64_t due_ms; /* when the next renewal job is due; INT64_MAX while a job runs */
    atomic_bool is_stopping;
    int64_t backoff_s; /* used only by the worker thread; 0 if the last job succeeded */
};

struct job {
    struct queue_item item; /* must be the first member */
    char **hosts;           /* owned */
    size_t count;
};

/* ---- worker thread --------------------------------------------------------------------------- */

/* Refreshes the Kerberos ticket for each host in the job. Returns the number of seconds until the
 * next job is due. */
static int64_t renew(struct ticket_renewer *r, const struct job *job)
{
    int64_t pause_s = PAUSE_S_MAX;
    bool has_failed = false;
    for (size_t i = 0; i < job->count && !atomic_load(&r->is_stopping); i++) {
        struct kerberos_login login = sasl_identity_kerberos_login(r->identity, job->hosts[i]);
        int64_t due_s;
        char *error = kerberos_ticket_refresh(&login, &due_s);
        if (error && !has_failed && r->backoff_s == 0) {
            log_warn("sasl",
                     "cannot renew the Kerberos ticket for %s/%s: %s; elections fail once it has "
                     "expired. Check the KDC and the keytab",
                     login.service, login.host, error);
        }
        has_failed = has_failed || error;
        pause_s = !error && due_s < pause_s ? due_s : pause_s;
        free(error);
    }
    if (has_failed) {
        r->backoff_s = r->backoff_s < PAUSE_S_MAX ? 2 * r->backoff_s + 1 : r->backoff_s;
        pause_s = r->backoff_s < pause_s ? r->backoff_s : pause_s;
    } else if (r->backoff_s > 0 && !atomic_load(&r->is_stopping)) {
        log_info("sasl", "Kerberos tickets are renewed again");
        r->backoff_s = 0;
    }
    return pause_s;
}

/* Runs a renewal job on the worker thread. Only one job is queued at a time, so chain has a single
 * item. */
static void handle(void *arg, struct queue_item *chain)
{
    struct ticket_renewer *r = arg;
    struct job *job = (struct job *)chain;
    int64_t pause_s = renew(r, job);
    for (size_t i = 0; i < job->count; i++) {
        free(job->hosts[i]);
    }
    free(job->hosts);
    free(job);
    atomic_store(&r->due_ms, clock_now_ms() + pause_s * 1000);
}

/* ---- loop thread ----------------------------------------------------------------------------- */

static struct job *new_job(const struct members *members)
{
    struct job *job = xcalloc(1, sizeof(*job));
    for (size_t i = 0; i < members->config->server_count; i++) {
        const struct quorum_server *m = &members->config->servers[i];
        for (size_t k = 0; m->sid != members->self_sid && k < m->address_count; k++) {
            job->hosts = xrealloc(job->hosts, (job->count + 1) * sizeof(*job->hosts));
            job->hosts[job->count++] = sasl_identity_principal_host(m->addresses[k].host);
        }
    }
    return job;
}

static void on_tick(void *arg)
{
    struct ticket_renewer *r = arg;
    if (r->members->config && r->loop->now_ms >= atomic_load(&r->due_ms)) {
        atomic_store(&r->due_ms, INT64_MAX);
        worker_push(&r->worker, &new_job(r->members)->item);
    }
    loop_timer_set(r->loop, &r->timer, r->loop->now_ms + TICK_MS);
}

int ticket_renewer_start(struct loop *loop, const struct members *members,
                         const struct sasl_identity *identity, struct ticket_renewer **out)
{
    struct ticket_renewer *r = xcalloc(1, sizeof(*r));
    r->loop = loop;
    r->members = members;
    r->identity = identity;
    r->timer = (struct loop_timer){ .fn = on_tick, .arg = r };
    atomic_init(&r->due_ms, 0);
    atomic_init(&r->is_stopping, false);
    int err = worker_start(&r->worker, "zk-tickets", handle, r);
    if (err < 0) {
        free(r);
        return err;
    }
    loop_timer_set(loop, &r->timer, clock_now_ms());
    *out = r;
    return 0;
}

void ticket_renewer_stop(struct ticket_renewer *r)
{
    if (r) {
        loop_timer_cancel(r->loop, &r->timer);
        atomic_store(&r->is_stopping, true);
        worker_stop(&r->worker);
        free(r);
    }
}
