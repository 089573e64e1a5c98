/* SPDX-License-Identifier: Apache-2.0 */
/* The two connections that a successor makes before the mount's own: the trial, and the one that keeps the session alive. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "client/zkc/zkc.h"
#include "fusefs/fusefs.h"
#include "fusefs/runtime/runtime.h"

/* A smaller state is restored in a few milliseconds, which is less than another connection costs. */
enum { LARGE_STATE_BYTES = 1 << 20, RENEWAL_WAIT_MS = 1000, RENEWAL_CHECK_MS = 2 };

struct side_session {
    struct zkc_options options;
    struct zkc *zkc;
};

static void ignore_watch(void *owner, int type, const char *path)
{
    (void)owner;
    (void)type;
    (void)path;
}

static void ignore_state(void *owner, enum zkc_event event)
{
    (void)owner;
    (void)event;
}

static void ignore_child(void *owner, int type, const char *dir, const char *name)
{
    (void)name;
    ignore_watch(owner, type, dir);
}

static void ignore_learned(void *owner, const struct zkc_learned *learned)
{
    (void)owner;
    (void)learned;
}

static struct side_session *new_session(const struct fusefs_options *options,
                                        const struct saved_session *saved)
{
    static const struct zkc_callbacks callbacks = { ignore_watch, ignore_state, ignore_child,
                                                    ignore_learned, NULL };
    struct side_session *s = xmalloc(sizeof(*s));
    s->options = connect_options_of(options);
    s->options.probes_metadata = false;
    s->zkc = zkc_new(&s->options, &callbacks);
    zkc_resume_learned(s->zkc, &(struct zkc_learned){ saved->members, saved->anchors });
    return s;
}

static void free_session(struct side_session *s)
{
    zkc_stop(s->zkc);
    zkc_free(s->zkc);
    free(s);
}

int fusefs_try_connection(const struct fusefs_options *options, int state_fd, int timeout_ms,
                          int stop_fd, char **trouble)
{
    struct saved_session saved = { .members = NULL };
    struct buf log = BUF_EMPTY;
    if (journal_read_log(state_fd, &log) == 0) {
        takeover_read_session(buf_head(&log), buf_readable(&log), &saved);
    }
    buf_fini(&log);
    struct side_session *s = new_session(options, &saved);
    free(saved.members);
    int err = zkc_start(s->zkc);
    if (err == 0) {
        err = connect_await_root(s->zkc, stop_fd, timeout_ms);
    }
    struct zkc_info info;
    zkc_get_info(s->zkc, &info);
    *trouble = xstrdup(info.trouble);
    free_session(s);
    return err;
}

struct side_session *side_session_keep_alive(struct fusefs *fs)
{
    const struct takeover_io *t = &fs->takeover;
    if (t->journal.log.len - t->journal.start < LARGE_STATE_BYTES || t->session.id.client_id == 0) {
        return NULL;
    }
    struct side_session *s = new_session(&fs->options, &t->session);
    zkc_resume(s->zkc, &t->session.id);
    zkc_start(s->zkc); /* without it the session only has less time */
    return s;
}

void side_session_leave(struct side_session *s)
{
    if (!s) {
        return;
    }
    /* A request to resume that is still on its way could take the session from the next connection. */
    struct zkc_state state;
    int64_t deadline_ms = clock_now_ms() + RENEWAL_WAIT_MS;
    zkc_get_state(s->zkc, &state);
    while (!state.is_connected && clock_now_ms() < deadline_ms) {
        poll(NULL, 0, RENEWAL_CHECK_MS);
        zkc_get_state(s->zkc, &state);
    }
    zkc_keep_session(s->zkc);
    free_session(s);
}
