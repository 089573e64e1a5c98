/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/takeovers.h"

#include <signal.h>

#include "fusefs/fusefs.h"
#include "fusefs/runtime/runtime.h"
#include "tests/simfs/device.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/takeover_state.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/zkc_model.h"

enum { POINTS_MAX = 60, IDLE_US = 20000, GAP_US_MAX = 20000, LONG_GAP_US_MAX = 2500000 };
enum { CHECKED_BYTES_PER_STEP = 128 };

/* These replace side_session.c. No simulated state is large enough to need it. */
struct side_session *side_session_keep_alive(struct fusefs *fs)
{
    (void)fs;
    return NULL;
}

void side_session_leave(struct side_session *s)
{
    (void)s;
}

static void kill_daemon(struct machine *m)
{
    timeline_note("daemon    of machine %d ends", m->index);
    m->points_left = 0;
    m->is_vacant = true;
    m->takeovers++;
    m->next_checked_step = 0;
    fiber_kill_all(m->daemon);
    device_note_kill(m);
    zkc_model_kill(m->zkc);
    process_signal(m->helper, SIGKILL);
    fiber_wake_all(&m->end);
}

/* A missing mark lasts until its object changes again, so a sample of the steps finds it. A check reads the whole log.
 * It also saves, so it waits for a transaction: a kill has to find the steps that only read unsaved. */
static void check_state(struct machine *m)
{
    const struct journal *j = &m->fs->takeover.journal;
    uint64_t step = atomic_load(&m->fs->steps);
    bool is_saved = m->fs->takeover.is_saving && m->fs->takeover.unsaved_steps == 0;
    if (step >= m->next_checked_step && is_saved) {
        takeover_state_check(m->fs);
        m->next_checked_step = step + 1 + (j->log.len - j->start) / CHECKED_BYTES_PER_STEP;
    }
}

void takeover_may_kill(void)
{
    if (!fiber_current() || fiber_locks() > 0) {
        return;
    }
    struct machine *m = process_current()->machine;
    if (!m || process_current() != m->daemon) {
        return;
    }
    if (m->is_serving && !m->is_over && !m->is_vacant) {
        check_state(m);
    }
    if (m->points_left > 0 && --m->points_left == 0) {
        kill_daemon(m);
        fiber_end_if_killed();
    }
}

static void leave(void *arg)
{
    struct machine *m = arg;
    fusefs_leave(m->fs);
    fiber_count_locks(-1);
    kill_daemon(m);
}

void takeover_play(struct machine *m)
{
    bool is_planned = m->fs->takeover.has_connected && m->is_serving && chance_one_in(4);
    if (is_planned) {
        fiber_start("the daemon's watcher", m->daemon, leave, m);
    } else {
        m->points_left = 1 + chance_below(POINTS_MAX);
    }
    while (!m->is_vacant) {
        if (!fiber_wait(&m->end, IDLE_US) && !is_planned && !m->is_vacant) {
            kill_daemon(m);
        }
    }
    fiber_pause(1000 + chance_below(chance_one_in(12) ? LONG_GAP_US_MAX : GAP_US_MAX));
    machine_start_daemon(m);
}
