/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_UNIT_MOUNT_WORLD_H
#define TESTS_UNIT_MOUNT_WORLD_H

/*
 * A mount's core with a test for its shell: what it asks waits here until the test answers it, in whatever order and way. Between
 * two events a step stays open, so that a test may also call the core's own functions. For cmocka tests only.
 */
#include <stdarg.h>
#include <stddef.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/errno_map.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/core/base/record.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/handle.h"
#include "fusefs/core/file/receipt.h"
#include "fusefs/core/mount.h"
#include "fusefs/core/read/background.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/quota.h"
#include "fusefs/core/read/refetch.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/new_acl.h"
#include "fusefs/core/tree/listing.h"

enum { NO_REPLY = -1, THREAD = 4711 };

/* As op.thread: a caller in another PID namespace, which the kernel reports as 0. */
enum { HIDDEN = -1 };

static struct core *core;
static struct fusefs_options options;

/* What the test decides. */
static struct zkc_state session;
static int64_t now_ms;
static int64_t query_results[PROC_QUERY_COUNT]; /* the answer to each kind of process query */
static int reply_failure; /* the kernel does not take answers: -errno; 0: it does */
static bool shows_checks; /* otherwise each save counts as confirmed; see pass_check */
static bool uses_receipts; /* otherwise the mount behaves as if its login could create none */
static bool has_cut_lists; /* on purpose, so the invariants cannot be checked */

/* What the core has done. */
static struct list questions; /* struct zk_request, but for timers */
static struct list timers;    /* struct zk_request */
static int reply; /* errno of the answer to the last operation; 0: it has succeeded; or NO_REPLY */
static struct action replied; /* that answer, without its text */
static int set_version;       /* of the last setData */
static bool is_settled;       /* ACTION_DRAINED has come */
static int warnings;          /* lines that it has logged as such */
static int trims;             /* how often it has asked to trim the heap */
static char last_logged[LOG_TRACE + 1][512]; /* the last line of each level */

static struct mount_actions open_step;
static atomic_uint notifications[MOUNT_NOTIFICATION_COUNTS];

/* ---- the shell ----------------------------------------------------------------------------------------------------- */

static inline void take_step(struct mount_event ev);

static inline void take_requests(struct list *zk_requests)
{
    for (struct list *l = list_pop_front(zk_requests); l; l = list_pop_front(zk_requests)) {
        struct zk_request *a = list_entry(l, struct zk_request, link);
        list_push_back(a->kind == ZK_REQUEST_TIMER ? &timers : &questions, l);
        set_version = a->kind == ZK_REQUEST_SET ? a->version : set_version;
    }
}

static inline void carry_out_action(struct action *m)
{
    int err = m->req ? reply_failure : 0;
    if (m->req) {
        reply = m->kind == ACTION_REPLY_ERR ? (int)m->number : 0;
        replied = *m;
    }
    if (m->kind == ACTION_PROC_QUERY) {
        m->query.found = query_results[m->query.kind];
    }
    if (m->kind == ACTION_INVAL_ATTR || m->kind == ACTION_INVAL_PAGES) {
        atomic_fetch_add(&notifications[m->ino % MOUNT_NOTIFICATION_COUNTS], 2);
    }
    if (m->kind == ACTION_LOG && m->number == LOG_WARN) {
        warnings++;
    }
    if (m->kind == ACTION_LOG) {
        snprintf(last_logged[m->number], sizeof(last_logged[0]), "%s", m->text);
    }
    trims += m->kind == ACTION_TRIM;
    is_settled = is_settled || m->kind == ACTION_DRAINED;
    if (m->report == REPORT_ALWAYS || (err && m->report != REPORT_NEVER)) {
        take_step((struct mount_event){ .kind = MOUNT_ON_DONE, .action = m, .err = err });
    }
}

static inline void carry_out_actions(struct mount_actions *actions)
{
    take_requests(&actions->zk_requests);
    for (size_t i = 0; i < actions->count; i++) {
        carry_out_action(&actions->all[i]);
    }
    mount_actions_fini(actions);
}

static inline void take_step(struct mount_event ev)
{
    struct mount_actions actions;
    ev.now = (struct mount_time){ now_ms * 1000, now_ms, now_ms, notifications };
    ev.state = session;
    mount_step(core, &ev, &actions);
    const char *broken = has_cut_lists ? NULL : mount_find_broken_invariant(core);
    if (broken) {
        fail_msg("broken invariant: %s", broken);
    }
    carry_out_actions(&actions);
}

static inline void close_step(void)
{
    core->actions = NULL;
    carry_out_actions(&open_step);
}

static inline void reopen_step(void)
{
    actions_init(&open_step);
    core->actions = &open_step;
}

/* Carries out what the test's own calls have made the core do. */
static inline void catch_up(void)
{
    close_step();
    reopen_step();
}

static inline void run_notifier(struct mount_event ev)
{
    close_step();
    take_step(ev);
    reopen_step();
}

/* ---- events -------------------------------------------------------------------------------------------------------- */

/* Spares the tests of other subjects the questions of ops/save_check.h, as if a server had just
 * answered them. */
static inline void pass_check(const struct op *op)
{
    bool opens = op->kind == OP_OPEN || op->kind == OP_CREATE;
    struct inode *inode = opens ? inode_find(&core->cache.table, op->ino) : NULL;
    bool changes = op->kind == OP_WRITE || (op->kind == OP_SETATTR && op->has_file);
    struct handle *h = changes ? handle_from_fh(core, op->file.fh) : NULL;
    if (!core->quotas->is_listed) {
        *core->quotas = (struct quotas){ .is_listed = true, .names = listing_new(NULL, 0) };
    }
    if (inode && (op->file.flags & O_ACCMODE) != O_RDONLY) {
        inode_need_local(inode_owner(inode))->confirmed_ms = now_ms;
    }
    if (h) {
        h->writer.check = SAVE_CONFIRMED;
        h->writer.fits = INT64_MAX;
    }
}

/* The kernel asks for an operation, for THREAD unless another one is named. */
static inline void call(struct op op)
{
    static char request;
    op.req = (fuse_req_t)&request;
    op.thread = op.thread == HIDDEN ? 0 : op.thread ? op.thread : THREAD;
    op.notifications = atomic_load(&notifications[op.ino % MOUNT_NOTIFICATION_COUNTS]);
    reply = NO_REPLY;
    if (!shows_checks) {
        pass_check(&op);
    }
    run_notifier((struct mount_event){ .kind = MOUNT_ON_OP, .op = &op });
}

/* Returns "names /a", "data /a", "stat /a", "acl /a", "set /a" ..., until it is called again. */
static inline const char *text_of(const struct zk_request *a)
{
    static const char *const words[ZK_REQUEST_TIMER] = {
        [ZK_REQUEST_GET] = "data",
        [ZK_REQUEST_EXISTS] = "stat",
        [ZK_REQUEST_CHILDREN] = "names",
        [ZK_REQUEST_GET_ACL] = "acl",
        [ZK_REQUEST_SET] = "set",
        [ZK_REQUEST_SET_ACL] = "set acl",
        [ZK_REQUEST_CREATE] = "create",
        [ZK_REQUEST_DELETE] = "delete",
        [ZK_REQUEST_MULTI] = "multi",
        [ZK_REQUEST_UNWATCH] = "unwatch",
        [ZK_REQUEST_WATCH_TREE] = "watch tree",
        [ZK_REQUEST_UNWATCH_TREE] = "unwatch tree",
        [ZK_REQUEST_THIN_WATCHES] = "thin",
        [ZK_REQUEST_CANCEL] = "withdraw",
    };
    static char text[128];
    snprintf(text, sizeof(text), "%s %s", words[a->kind], a->steps ? a->steps[0].path : a->path);
    return text;
}

/* Returns the oldest question, or NULL. */
static inline struct zk_request *next_question(void)
{
    catch_up();
    return list_is_empty(&questions) ? NULL : list_entry(questions.next, struct zk_request, link);
}

static inline void answer_request(struct zk_request *a, const struct zkc_result *result)
{
    list_remove(&a->link);
    run_notifier((struct mount_event){ .kind = MOUNT_ON_REPLY, .zk_request = a, .result = result });
}

/* Answers the oldest question, which has to be this one. */
static inline void answer(const char *text, const struct zkc_result *result)
{
    struct zk_request *a = next_question();
    if (!a) {
        fail_msg("nothing is asked, not even %s", text);
        return;
    }
    assert_string_equal(text_of(a), text);
    assert_int_equal(a->refusal, ZOK);
    answer_request(a, result);
}

/* "WHAT PATH" with nothing but an rc. */
static inline void answer_rc(const char *text, int rc)
{
    answer(text, &(struct zkc_result){ .rc = rc, .value_len = -1 });
}

/* bytes NULL: null data. */
static inline void answer_data(const char *text, const struct Stat *stat, const char *bytes)
{
    int len = bytes ? (int)strlen(bytes) : -1;
    answer(text, &(struct zkc_result){ .rc = ZOK, .stat = stat, .value = bytes, .value_len = len });
}

static inline void answer_stat(const char *text, const struct Stat *stat)
{
    answer(text, &(struct zkc_result){ .rc = ZOK, .stat = stat, .value_len = -1 });
}

/* Answers the multi that creates an unfinished file. */
static inline void answer_marked(const char *text, struct Stat *stat)
{
    struct zoo_op_result results[] = { { .stat = stat }, { .stat = stat }, { .stat = stat } };
    answer(text, &(struct zkc_result){ .rc = ZOK, .results = results, .value_len = -1 });
}

static inline void answer_acl(const char *text, const struct Stat *stat)
{
    answer(text, &(struct zkc_result){ .rc = ZOK, .stat = stat, .acl = &ZOO_OPEN_ACL_UNSAFE });
}

/* Names with commas between them; "": none. */
static inline void answer_names(const char *text, const struct Stat *stat, const char *names)
{
    char copy[128];
    char *list[8];
    struct String_vector v = { 0, list };
    snprintf(copy, sizeof(copy), "%s", names);
    for (char *name = strtok(copy, ","); name; name = strtok(NULL, ",")) {
        list[v.count++] = name;
    }
    answer(text, &(struct zkc_result){ .rc = ZOK, .stat = stat, .names = &v });
}

/* As much time passes as everybody waits for who waits now. */
static inline void pass_time(void)
{
    struct list due;
    int longest_ms = 0;
    catch_up();
    list_init(&due);
    list_move_all(&timers, &due);
    list_for_each (l, &due) {
        int delay_ms = list_entry(l, struct zk_request, link)->delay_ms;
        longest_ms = delay_ms > longest_ms ? delay_ms : longest_ms;
    }
    now_ms += longest_ms;
    for (struct list *l = list_pop_front(&due); l; l = list_pop_front(&due)) {
        answer_request(list_entry(l, struct zk_request, link), &(struct zkc_result){ .rc = ZOK });
    }
}

/* The session has a connection from now on, or none. */
static inline void set_connected(bool is_connected)
{
    session.is_connected = is_connected;
    session.lost_ms = now_ms;
    run_notifier((struct mount_event){
        .kind = MOUNT_ON_SESSION, .session = is_connected ? ZKC_CONNECTED : ZKC_DISCONNECTED });
}

/* Everything that is asked is answered with ZCLOSING, until nothing is any more. */
static inline void close_session(void)
{
    catch_up();
    for (int left = 1000; !list_is_empty(&questions) || !list_is_empty(&timers); left--) {
        struct list *first = list_is_empty(&questions) ? timers.next : questions.next;
        assert_true(left > 0);
        answer_request(list_entry(first, struct zk_request, link),
                       &(struct zkc_result){ .rc = ZCLOSING });
    }
}

static inline void expect_silence(void)
{
    const struct zk_request *a = next_question();
    if (a) {
        fail_msg("asks for %s", text_of(a));
    }
}

static inline int last_version(void)
{
    catch_up();
    return set_version;
}

/* ---- the mount ----------------------------------------------------------------------------------------------------- */

/* It is connected, and has not been started: so it has no timers of its own. */
static inline int world_begin(void **state)
{
    (void)state;
    fusefs_options_init(&options);
    assert_int_equal(fusefs_options_set_hosts(&options, "world", NULL), 0);
    core = mount_new(&(struct mount_setup){ .options = &options,
                                            .new_acl = &ZOO_OPEN_ACL_UNSAFE,
                                            .host = "here",
                                            .is_privileged = true,
                                            .logs_calls = true,
                                            .seed = 7 });
    core->cache.table.root->dir.inheritance = &inheritance_open;
    core->receipts->refused_until_ms = uses_receipts ? 0 : INT64_MAX;
    session = (struct zkc_state){ .is_connected = true, .id = 1 };
    now_ms = 10000;
    memset(query_results, 0, sizeof(query_results));
    query_results[PROC_QUERY_REPLACER] = query_results[PROC_QUERY_OFFSET] = -1;
    query_results[PROC_QUERY_ACCESS] = PROC_QUERY_UNKNOWN;
    query_results[PROC_QUERY_HAS_WRITER] = WRITER_OTHER;
    reply = NO_REPLY;
    reply_failure = 0;
    shows_checks = false;
    is_settled = false;
    warnings = 0;
    trims = 0;
    memset(last_logged, 0, sizeof(last_logged));
    list_init(&questions);
    list_init(&timers);
    reopen_step();
    run_notifier((struct mount_event){ .kind = MOUNT_ON_MOUNTED });
    return 0;
}

static inline int world_end(void **state)
{
    (void)state;
    expect_silence();
    close_session();
    run_notifier((struct mount_event){ .kind = MOUNT_ON_CLOSED });
    close_session();
    run_notifier((struct mount_event){ .kind = MOUNT_ON_UNMOUNTED });
    close_step();
    mount_free(core);
    fusefs_options_fini(&options);
    return 0;
}

/* Replaces the core by one that is restored from the log, and frees that. The size limit stays. */
static inline void restore_daemon(uint8_t *log, size_t len)
{
    struct mount_saved saved = { .log = log, .len = len };
    int max_data = options.max_data;
    close_session();
    world_end(NULL);
    world_begin(NULL);
    options.max_data = max_data;
    run_notifier((struct mount_event){ .kind = MOUNT_ON_RESTORE, .saved = &saved });
    assert_true(saved.is_restored);
    free(log);
}

static inline bool grow_log(struct record_log *log, size_t cap)
{
    log->bytes = xrealloc(log->bytes, cap);
    log->cap = cap;
    return true;
}

static inline void replace_daemon(void)
{
    struct record_log log = { .grow = grow_log };
    mount_save(core, &log, true);
    restore_daemon(log.bytes, log.len);
}

#endif
