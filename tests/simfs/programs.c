/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/programs.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>

#include "common/xalloc.h"
#include "fusefs/runtime/runtime.h"
#include "tests/simfs/calls.h"
#include "tests/simfs/copies.h"
#include "tests/simfs/diaries.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/files.h"
#include "tests/simfs/inotify_model.h"
#include "tests/simfs/ledger.h"
#include "tests/simfs/locks.h"
#include "tests/simfs/lost_replies.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/modes.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/queue.h"
#include "tests/simfs/reloads.h"
#include "tests/simfs/saves.h"
#include "tests/simfs/services.h"
#include "tests/simfs/shells.h"
#include "tests/simfs/takeovers.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/updates.h"
#include "tests/simfs/vnode.h"
#include "tests/simfs/zkc_model.h"
#include "tests/simfs/zkc_receipts.h"

enum { OUTAGE_US_MAX = 3000000, CALM_US = 8000000, RETRY_US = 100000 };

/* A long run has time for rare races. In a short and rough one no later change covers what a fault has left behind. */
static const struct pace {
    int64_t life_us;
    int64_t break_us_max; /* from one break of a line to the next */
    int long_one_in;      /* of these */
    int kill_one_in;      /* of the signals */
} paces[] = { { 3000000, 1500000, 6, 40 }, { 300000, 250000, 2, 10 } }, *pace;

static int64_t ending_us; /* when everybody was told to end; 0: not yet */
static int running;

static bool is_ending(void)
{
    return ending_us != 0;
}

static int any_file(void)
{
    return (int)chance_below(FILES);
}

static bool goes_on(void)
{
    return !is_ending() && !process_current()->is_killed;
}

/* ---- on a machine ------------------------------------------------------------------------------------------------------ */

static void reader(int arg)
{
    struct view v;
    (void)arg;
    view_begin(&v, "a reader");
    while (goes_on()) {
        if (chance_one_in(10)) {
            file_read_again_and_again(&v, any_file());
        } else if (chance_one_in(4)) {
            file_send(any_file());
        } else {
            file_read(&v, any_file());
        }
        fiber_pause(chance_below(chance_one_in(3) ? 20000 : 500));
    }
}

static void writer(int arg)
{
    static void (*const ways[])(int file) = { file_write, file_write, file_write, file_replace,
                                              file_remove };
    (void)arg;
    while (goes_on()) {
        ways[chance_below(sizeof(ways) / sizeof(ways[0]))](any_file());
        fiber_pause(chance_below(chance_one_in(3) ? 100000 : 3000));
    }
}

static void logger(int arg)
{
    (void)arg;
    while (goes_on()) {
        const struct log_line line = log_begin_line();
        log_end_line(&line);
        fiber_pause(chance_below(chance_one_in(3) ? 100000 : 3000));
    }
}

static void unlucky_writer(int arg)
{
    (void)arg;
    while (goes_on()) {
        lost_replies_play();
        fiber_pause(chance_below(pace->life_us / 10));
    }
}

static void locker(int arg)
{
    (void)arg;
    while (goes_on()) {
        lock_visit();
        fiber_pause(chance_below(chance_one_in(3) ? 50000 : 1000));
    }
}

static void record_locker(int arg)
{
    (void)arg;
    while (goes_on()) {
        lock_visit_records();
        fiber_pause(chance_below(chance_one_in(3) ? 50000 : 1000));
    }
}

static void directory_locker(int arg)
{
    (void)arg;
    while (goes_on()) {
        lock_visit_directory();
        fiber_pause(chance_below(chance_one_in(2) ? 200000 : 3000));
    }
}

static void producer(int arg)
{
    (void)arg;
    while (goes_on()) {
        queue_add();
        fiber_pause(chance_below(300000));
    }
}

static void updater(int arg)
{
    (void)arg;
    while (goes_on()) {
        updates_apply();
        fiber_pause(chance_below(pace->life_us / 4));
    }
}

static void service(int arg)
{
    (void)arg;
    services_run(goes_on);
}

static void diarist(int arg)
{
    (void)arg;
    while (goes_on()) {
        diary_change();
        fiber_pause(chance_below(chance_one_in(3) ? 1000 : 100000));
    }
}

static void configurer(int arg)
{
    (void)arg;
    while (goes_on()) {
        reloads_save();
        fiber_pause(chance_below(400000));
    }
}

static void saver(int arg)
{
    struct saver *s = saver_new();
    (void)arg;
    while (goes_on()) {
        saver_save(s);
        fiber_pause(chance_below(chance_one_in(2) ? 100000 : 300));
    }
}

static void shell(int arg)
{
    (void)arg;
    while (goes_on()) {
        shells_save();
    }
}

static void copier(int arg)
{
    (void)arg;
    while (goes_on()) {
        copies_make();
        fiber_pause(chance_below(pace->life_us / 8));
    }
}

static void bystander(int arg)
{
    (void)arg;
    while (goes_on()) {
        saves_visit();
        fiber_pause(chance_below(30000));
    }
}

static void mode_changer(int arg)
{
    (void)arg;
    while (goes_on()) {
        modes_change();
        fiber_pause(chance_below(chance_one_in(3) ? 60000 : 2000));
    }
}

static void mode_reader(int uid)
{
    process_current()->uid = (uid_t)uid;
    while (goes_on()) {
        modes_read();
        fiber_pause(chance_below(chance_one_in(4) ? 20000 : 500));
    }
}

static void ignore_name(void *arg, const char *name)
{
    (void)arg;
    (void)name;
}

/* ls -l */
static void looker(int arg)
{
    (void)arg;
    while (goes_on()) {
        struct fuse_attr attr;
        call_list(dir_paths[chance_below(DIRS)], ignore_name, NULL);
        call_stat(file_paths[any_file()], &attr);
        fiber_pause(chance_below(50000));
    }
}

/* The kernel needs the memory of what nobody uses. */
static void pressure(int arg)
{
    (void)arg;
    while (goes_on()) {
        vnode_shrink(process_current()->machine);
        fiber_pause(chance_below(400000));
    }
}

/* Makes directories quiet at any time. It leaves out the diaries, whose watcher opens no file. */
static void marker(int arg)
{
    (void)arg;
    while (goes_on()) {
        fiber_pause(chance_below(chance_one_in(2) ? 5000 : pace->life_us));
        call_mark_quiet(chance_one_in(3) ? "/" : dir_paths[chance_below(DIRS)]);
    }
}

/* Of files in the directory: all that can have changed them. */
static bool is_change(const struct inotify_news *news)
{
    return news->mask & ~(uint32_t)(IN_OPEN | IN_CLOSE_NOWRITE | IN_ATTRIB);
}

/* Whether the mount has to tell of files that the kernel does not know: not in a directory of more than are watched each, if there
 * is no watch of them all. A quiet directory has none, and the mount may have forgotten the opens before its mark. */
static bool tells_of_all(const struct machine *m)
{
    const struct fusefs_options *o = &m->fs->options;
    bool has_tree_watch = o->tree_watch > 0 && !ensemble_refuses_add_watch() && !m->has_late_marks;
    return has_tree_watch || o->child_watches > DIR_FILES;
}

static bool is_for_want_of_a_server(int rc)
{
    return rc == -ETIMEDOUT || rc == -EHOSTDOWN || rc == -EINTR;
}

static void begin_watching(struct inotify *i, const char *path)
{
    process_current()->has_inotify = true;
    inotify_begin(i);
    int rc;
    do {
        rc = call_inotify_add_watch(i, path);
    } while (is_for_want_of_a_server(rc));
    if (rc != 0) {
        timeline_fail("cannot watch %s: %d", path, rc);
    }
}

/* Waits for the next event. False: all has been calm for a while. */
static bool await_event(struct inotify *i, struct inotify_news *news)
{
    while (!is_ending() || timeline_now_us() < ending_us + CALM_US) {
        if (inotify_read(i, 100000, news)) {
            return true;
        }
    }
    return false;
}

/* No event says that a read which has failed is worth another try. */
static void read_patiently(struct view *v, int file)
{
    while (is_for_want_of_a_server(file_read(v, file))) {
        fiber_pause(RETRY_US);
    }
}

/* Reads each file once, and then again at each event that names it. */
static void watcher(int dir)
{
    struct view v;
    struct inotify i;
    struct inotify_news news;
    view_begin(&v, "a watcher");
    process_current()->has_inotify = true; /* so that it is not killed */
    bool is_quiet = process_current()->machine->has_late_marks && chance_one_in(2) &&
                    call_mark_quiet(dir_paths[dir]) == 0;
    begin_watching(&i, dir_paths[dir]);
    int first = dir * DIR_FILES;
    for (int f = first; f < first + DIR_FILES; f++) {
        read_patiently(&v, f);
    }
    while (await_event(&i, &news)) {
        for (int f = first; f < first + DIR_FILES && is_change(&news); f++) {
            if (strcmp(strrchr(file_paths[f], '/') + 1, news.name) == 0) {
                read_patiently(&v, f);
            }
        }
    }
    int checked = is_quiet || tells_of_all(process_current()->machine) ? DIR_FILES : 0;
    for (int f = first; f < first + checked; f++) {
        files_check_known(&v, f);
    }
    inotify_end(&i);
}

/* Counts events, and reads nothing. */
static void counter(int arg)
{
    struct inotify i;
    struct inotify_news news;
    (void)arg;
    begin_watching(&i, diaries_path);
    while (await_event(&i, &news)) {
        diaries_hear(&news);
    }
    inotify_end(&i);
}

static void copy_watcher(int arg)
{
    struct inotify i;
    struct inotify_news news;
    (void)arg;
    begin_watching(&i, copies_path);
    copies_note_watched();
    while (await_event(&i, &news)) {
        copies_hear(&news);
    }
    copies_check_events();
    inotify_end(&i);
}

static void reloader(int arg)
{
    struct inotify i;
    struct inotify_news news;
    (void)arg;
    begin_watching(&i, reloads_path);
    for (bool is_due = true;; is_due = reloads_hear(&news)) {
        while (is_due && !reloads_load()) {
            fiber_pause(RETRY_US);
        }
        if (!await_event(&i, &news)) {
            break;
        }
    }
    reloads_check();
    inotify_end(&i);
}

/* ---- elsewhere ---------------------------------------------------------------------------------------------------------- */

/* Changes files. If he takes rights away, he gives them back when every line has been back for a while. Else his last changes may
 * fall into an outage. */
static void stranger(int arg)
{
    bool closes = chance_one_in(4);
    int64_t end_us = timeline_now_us() + pace->life_us + (closes ? OUTAGE_US_MAX + 1000000 : 0);
    (void)arg;
    while (timeline_now_us() < end_us) {
        file_change_elsewhere(any_file());
        if (chance_one_in(5)) {
            diary_change_elsewhere();
        }
        if (chance_one_in(20)) {
            ensemble_delete_containers();
        }
        if (closes && chance_one_in(10)) {
            file_close_elsewhere(any_file());
        }
        fiber_pause(chance_below(chance_one_in(4) ? 200000 : 4000));
    }
    files_open_elsewhere();
}

static void remote_locker(int arg)
{
    (void)arg;
    while (!is_ending()) {
        fiber_pause(chance_below(chance_one_in(2) ? 100000 : 3000));
        lock_visit_directory_elsewhere();
    }
}

static void renamer(int arg)
{
    (void)arg;
    while (!is_ending()) {
        fiber_pause(chance_below(200000));
        saves_rename_directory();
    }
}

static void breaker(int arg)
{
    (void)arg;
    while (!is_ending()) {
        fiber_pause(chance_below(pace->break_us_max));
        struct machine *m = &machines[chance_below(machine_count)];
        if (!is_ending()) {
            int64_t longest_us = chance_one_in(pace->long_one_in) ? OUTAGE_US_MAX : 50000;
            zkc_model_break(m->fs->zkc, chance_below(longest_us));
        }
    }
}

static void replacer(int arg)
{
    (void)arg;
    for (;;) {
        fiber_pause(chance_below(chance_one_in(3) ? 5000 : pace->break_us_max / 3));
        if (is_ending()) {
            return;
        }
        takeover_play(&machines[chance_below(machine_count)]);
    }
}

/* Of children, timers, and users. */
static void signaller(int arg)
{
    (void)arg;
    while (!is_ending()) {
        struct process *p = process_any_program();
        if (p && !p->has_inotify && chance_one_in(pace->kill_one_in)) {
            process_signal(p, SIGKILL);
        } else if (p) {
            process_signal(p, chance_one_in(3) ? SIGALRM : SIGCHLD);
        }
        fiber_pause(chance_below(20000));
    }
}

/* ---- the run ------------------------------------------------------------------------------------------------------------- */

struct program {
    void (*fn)(int arg);
    int arg;
};

static void run(void *arg)
{
    struct program p = *(struct program *)arg;
    free(arg);
    p.fn(p.arg);
    process_current()->has_ended = true;
    running--;
}

static void start(struct machine *m, const char *name, void (*fn)(int arg), int arg)
{
    struct program *p = xmalloc(sizeof(*p));
    *p = (struct program){ fn, arg };
    struct process *process = process_new(m);
    process->is_program = true;
    /* With page_cache, reads are consistent only for callers that the daemon can inspect. */
    bool may_hide = !m->has_page_cache || fn == saver || fn == bystander;
    process->is_hidden = m->has_containers && may_hide && !chance_one_in(4);
    running++;
    fiber_start(name, process, run, p);
}

static void start_programs(struct machine *m)
{
    m->has_late_marks = chance_one_in(3);
    if (m->has_late_marks) {
        start(m, "a marker", marker, 0);
    }
    for (int d = 0; d < DIRS; d++) {
        if (chance_one_in(2)) {
            start(m, "a watcher", watcher, d);
        }
    }
    for (int64_t i = 1 + chance_below(3); i > 0; i--) {
        start(m, "a reader", reader, 0);
    }
    for (int64_t i = chance_below(3); i > 0; i--) {
        start(m, "a writer", writer, 0);
    }
    for (int64_t i = chance_below(3); i > 0; i--) {
        start(m, "a logger", logger, 0);
    }
    for (int64_t i = chance_below(3); i > 0; i--) {
        start(m, "a locker", locker, 0);
    }
    for (int64_t i = chance_below(3); i > 0; i--) {
        start(m, "a locker by mkdir", directory_locker, 0);
    }
    if (chance_one_in(2)) {
        start(m, "a locker that appends", record_locker, 0);
    }
    if (chance_one_in(4)) {
        start(m, "another locker that appends", record_locker, 0);
    }
    if (chance_one_in(2)) {
        start(m, "a producer", producer, 0);
    }
    if (chance_one_in(2)) {
        start(m, "an updater", updater, 0);
    }
    if (chance_one_in(2)) {
        start(m, "a service", service, 0);
    }
    if (chance_one_in(2)) {
        start(m, "a diarist", diarist, 0);
        start(m, "who counts events", counter, 0);
    }
    if (chance_one_in(2)) {
        start(m, "a configurer", configurer, 0);
        start(m, "a reloader", reloader, 0);
    }
    for (int64_t i = chance_below(SAVERS_PER_MACHINE + 1); i > 0; i--) {
        start(m, "a forking writer", saver, 0);
    }
    if (chance_one_in(2)) {
        start(m, "a bystander", bystander, 0);
    }
    if (chance_one_in(3)) {
        start(m, "a shell", shell, 0);
    }
    if (chance_one_in(2)) {
        start(m, "a copier", copier, 0);
        start(m, "a watcher of copies", copy_watcher, 0);
    }
    if (chance_one_in(6)) {
        start(m, "an unlucky writer", unlucky_writer, 0);
    }
    if (m->has_posix) {
        start(m, "a mode changer", mode_changer, 0);
        start(m, "root", mode_reader, 0);
        start(m, "another user", mode_reader, MODES_OTHER_UID);
    }
    start(m, "ls", looker, 0);
    if (chance_one_in(2)) {
        start(m, "the kernel", pressure, 0);
    }
}

void programs_run(void)
{
    pace = &paces[chance_below(sizeof(paces) / sizeof(paces[0]))];
    files_begin();
    locks_begin();
    queue_begin();
    updates_begin();
    services_begin();
    diaries_begin();
    reloads_begin();
    saves_begin();
    shells_begin();
    copies_begin();
    modes_begin();
    receipts_begin();
    bool has_posix = chance_one_in(3);
    int count = 1 + (int)chance_below(MACHINES_MAX);
    for (int i = 0; i < count; i++) {
        start_programs(machine_begin(has_posix));
    }
    start(&machines[0], "somebody else", stranger, 0);
    start(&machines[0], "a remote renamer", renamer, 0);
    if (chance_one_in(2)) {
        start(&machines[0], "a remote locker by mkdir", remote_locker, 0);
    }
    if (chance_one_in(2)) {
        start(&machines[0], "the line", breaker, 0);
    }
    if (chance_one_in(2)) {
        start(&machines[0], "whoever sends signals", signaller, 0);
    }
    if (chance_one_in(2)) {
        start(&machines[0], "the service manager", replacer, 0);
    }
    fiber_pause(pace->life_us);
    ending_us = timeline_now_us();
    timeline_note("everybody ends");
    while (running > 0) {
        fiber_pause(100000);
    }
    fiber_pause(CALM_US);
    files_check_refused();
    log_check();
    queue_check();
    updates_check();
    services_check();
    saves_check();
    copies_check();
    for (int i = 0; i < count; i++) {
        fiber_set_context(process_new(&machines[i]));
        files_check_calm();
        saves_check_calm();
        if (has_posix) {
            modes_check_calm();
        }
        ledger_check(&machines[i]);
        machine_end(&machines[i]);
    }
}
