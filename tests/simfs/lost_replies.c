/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/lost_replies.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#include "tests/simfs/calls.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/zkc_model.h"
#include "tests/simfs/zkc_parts.h"
#include "tests/simfs/zkc_receipts.h"

enum { LINE_LEN = 9, LOG_BYTES_MAX = 400, SHORT_US = 4000, SIGNAL_OUTAGE_US = 1200000 };

/* What the other client does during the outage. */
enum rival { SAME_LINE, LONGER_WRITE, TWO_LINES, TRIM, NEXT_HOLDER };

static const char *const logs[MACHINES_MAX] = { "/lost0", "/lost1" };
static const char *const counters[MACHINES_MAX] = { "/lost-count0", "/lost-count1" };

static struct round {
    struct machine *machine;
    const char *path;
    char line[2 * LINE_LEN];
    enum rival rival;
    int stored; /* how many of the mount's writes have ended with the line */
    int timers; /* that have not fired yet */
} rounds[MACHINES_MAX];

void lost_replies_note_stored(const char *path, const char *data, int len)
{
    for (struct round *r = rounds; r < rounds + MACHINES_MAX; r++) {
        r->stored += r->path && strcmp(path, r->path) == 0 && len >= LINE_LEN &&
                     memcmp(data + len - LINE_LEN, r->line, LINE_LEN) == 0;
    }
}

/* ---- the other client ------------------------------------------------------------------------ */

static void put(const char *path, const char *kept, const char *added, const char *more)
{
    char value[2 * LOG_BYTES_MAX];
    int len = snprintf(value, sizeof(value), "%s%s%s", kept ? kept : "", added, more);
    if (ensemble_set(path, value, len, -1) != ZOK) {
        ensemble_create(path, value, len, 0);
    }
}

static void compete(void *arg)
{
    struct round *r = arg;
    const struct entry *e = ensemble_entry(r->path);
    r->timers--;
    if (r->rival == NEXT_HOLDER) {
        if (r->machine->zkc->is_ended) {
            put(r->path, "", r->line, "");
        }
    } else if (r->rival == SAME_LINE || r->rival == LONGER_WRITE) {
        put(r->path, e->data, r->line, r->rival == SAME_LINE ? "" : "and more\n");
    } else {
        bool trims = r->rival == TRIM && e->stat.dataLength > 2 * LINE_LEN;
        put(r->path, trims ? e->data + LINE_LEN : e->data, "one line\n", "");
        put(r->path, e->data, "two line\n", "");
    }
}

static void break_line(void *arg)
{
    struct round *r = arg;
    int64_t session_us = call_session_us(r->machine->zkc);
    int64_t rival_us = r->rival == NEXT_HOLDER ? session_us + SHORT_US : SHORT_US / 2;
    zkc_model_break(r->machine->zkc, rival_us + SHORT_US);
    timeline_after(rival_us, compete, r);
}

/* ---- the program ----------------------------------------------------------------------------- */

static int close_in_outage(struct round *r, int fd)
{
    r->timers++;
    timeline_after(chance_below(3 * WAY_US_MAX), break_line, r);
    int rc = call_close(fd);
    timeline_note("lost      %.8s beside rival %d: %d, stored %d times", r->line, r->rival, rc,
                  r->stored);
    return rc;
}

static void append(struct round *r, int fd)
{
    const struct machine *m = r->machine;
    int64_t session_id = m->zkc->session_id;
    int64_t began_us = timeline_now_us();
    int takeovers = m->takeovers;
    r->rival = (enum rival)chance_below(NEXT_HOLDER);
    r->rival = r->rival == SAME_LINE && receipts_are_refused() ? LONGER_WRITE : r->rival;
    if (call_write(fd, r->line, LINE_LEN) != LINE_LEN) {
        call_close(fd);
        return;
    }
    int rc = close_in_outage(r, fd);
    bool has_session = m->zkc->ended_id < session_id;
    bool has_receipt = has_session && !receipts_are_refused();
    /* Without a receipt, a successor knows only the offset of an append in doubt. */
    bool is_ambiguous = r->rival == SAME_LINE || (r->rival == TRIM && takeovers != m->takeovers);
    if ((has_receipt || !is_ambiguous) && (r->stored > 1 || (rc == 0 && r->stored == 0))) {
        timeline_fail("the mount has stored the line %.8s %d times", r->line, r->stored);
    }
    if (rc == -EIO && has_session && timeline_now_us() - began_us < call_session_us(m->zkc) / 2) {
        timeline_fail("a short outage has failed the append of the line %.8s", r->line);
    }
}

static void raise_alarm(void *process)
{
    process_signal(process, SIGALRM);
}

static void append_with_signal(struct round *r, int fd)
{
    const struct machine *m = r->machine;
    int takeovers = m->takeovers;
    bool was_up = !zkc_model_is_cut_off(m->zkc);
    zkc_model_break(m->zkc, SIGNAL_OUTAGE_US);
    fiber_pause(SHORT_US);
    bool is_noticed = was_up && zkc_model_connection(m->zkc) == 0;
    timeline_after(SHORT_US, raise_alarm, process_current());
    if (call_write(fd, r->line, LINE_LEN) == -EINTR && is_noticed && takeovers == m->takeovers &&
        !process_current()->is_killed) {
        timeline_fail("a signal with a handler has interrupted the line %.8s", r->line);
    }
    fiber_pause(2 * SHORT_US);
    call_close(fd);
}

static void count_under_lock(struct round *r)
{
    r->path = counters[r->machine->index];
    r->rival = NEXT_HOLDER;
    ensemble_create(r->path, "00000000\n", LINE_LEN, 0);
    int fd = call_open(r->path, O_RDWR);
    if (fd < 0) {
        return;
    }
    if (call_flock(fd, LOCK_EX) != 0 || call_write(fd, r->line, LINE_LEN) != LINE_LEN) {
        call_close(fd);
    } else if (close_in_outage(r, fd) == 0 && r->stored == 0) {
        timeline_fail("the next holder's save of %.8s counts as this mount's", r->line);
    }
}

static void append_to_log(struct round *r)
{
    r->path = logs[r->machine->index];
    const struct entry *e = ensemble_entry(r->path);
    bool removes = e->is_there && (e->stat.dataLength > LOG_BYTES_MAX || chance_one_in(4));
    if (removes && call_unlink(r->path) != 0) {
        return;
    }
    int fd = call_open(r->path, O_WRONLY | O_CREAT | O_APPEND);
    if (fd >= 0) {
        (chance_one_in(20) ? append_with_signal : append)(r, fd);
    }
}

void lost_replies_play(void)
{
    static int serial;
    struct machine *m = process_current()->machine;
    struct round *r = &rounds[m->index];
    *r = (struct round){ .machine = m };
    snprintf(r->line, sizeof(r->line), "%08d\n", ++serial);
    (chance_one_in(20) ? count_under_lock : append_to_log)(r);
    while (r->timers > 0) {
        fiber_pause(SHORT_US);
    }
}
