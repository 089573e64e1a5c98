/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/locks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>

#include "common/list.h"
#include "tests/simfs/calls.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/files.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/zkc_model.h"
#include "tests/simfs/zkc_parts.h"

enum { NUMBER_BYTES = 9, CONFIRM_US = 100000 };

static const char path[] = "/count";
static const char directory_path[] = "/count.lock";

struct visitor {
    struct list link; /* in inside */
    int pid;
    bool is_shared;
    bool is_out; /* somebody has been let in who excludes him */
};

static struct list inside;
static bool is_directory_held;
static int counted; /* what the number is at least */

void locks_begin(void)
{
    list_init(&inside);
    ensemble_create(path, "00000000\n", NUMBER_BYTES, 0);
}

/* A successor may send the reply that grants a lock after the session has ended. Then it is the new visitor who is out. */
static void enter(struct visitor *v)
{
    bool is_late = process_current()->machine->zkc->is_ended;
    timeline_note("%5d  has the lock%s", v->pid, v->is_shared ? ", with others" : "");
    list_for_each (l, &inside) {
        struct visitor *other = list_entry(l, struct visitor, link);
        struct visitor *loser = is_late ? v : other;
        loser->is_out = loser->is_out || !(v->is_shared && other->is_shared);
    }
    list_push_back(&inside, &v->link);
}

/* The number; -1: the lock is lost. */
static int read_number(const struct visitor *v, int fd, int at_least)
{
    char bytes[2 * NUMBER_BYTES] = "";
    bool was_out = v->is_out;
    call_rewind(fd);
    if (call_read(fd, bytes, sizeof(bytes) - 1) < 0) {
        return -1;
    }
    if (was_out) {
        timeline_fail("%d reads under a lock that somebody else has", v->pid);
    }
    int number = atoi(bytes);
    if (number < at_least) {
        timeline_fail("%d has the lock and reads %d, and that was %d before", v->pid, number,
                      at_least);
    }
    return number;
}

/* Ends the lock, which stores what was written. */
static int leave(struct visitor *v, int fd)
{
    list_remove(&v->link);
    int rc = chance_one_in(2) ? call_flock(fd, LOCK_UN) : 0;
    int closed = call_close(fd);
    return rc ? rc : closed;
}

static void count_up(struct visitor *v, int fd, int number)
{
    char bytes[2 * NUMBER_BYTES];
    bool was_out = v->is_out;
    snprintf(bytes, sizeof(bytes), "%08d\n", number + 1);
    call_rewind(fd);
    bool is_written = call_write(fd, bytes, NUMBER_BYTES) == NUMBER_BYTES;
    bool is_stored = leave(v, fd) == 0 && is_written;
    timeline_note("%5d  counts to %d: %d", v->pid, number + 1, is_stored);
    if (is_stored && was_out) {
        timeline_fail("%d writes under a lock that somebody else has", v->pid);
    }
    if (is_stored && number + 1 > counted) {
        counted = number + 1;
    }
}

/* The connection and the daemon of the caller's machine. */
struct service {
    uint64_t connection;
    int takeovers;
};

static struct service present_service(void)
{
    const struct machine *m = process_current()->machine;
    return (struct service){ zkc_model_connection(m->zkc), m->takeovers };
}

static bool is_calm_since(struct service before)
{
    const struct service now = present_service();
    return now.connection != 0 && now.connection == before.connection &&
           now.takeovers == before.takeovers && !process_current()->is_killed;
}

/* Appends a line under the lock. An unlock stores it first, unless the connection or the daemon fails meanwhile, or the lock has
 * ended with its session. */
static void append_and_unlock(struct visitor *v, int fd, int64_t session_id)
{
    const struct machine *m = process_current()->machine;
    const struct service before = present_service();
    const struct log_line line = log_begin_line();
    list_remove(&v->link);
    bool is_unlocked = call_flock(fd, LOCK_UN) == 0;
    bool is_calm = is_calm_since(before);
    bool was_held = !v->is_out && m->zkc->ended_id < session_id;
    if (is_unlocked && is_calm && was_held && line.is_written && !log_has_line(&line)) {
        timeline_fail("%d has released its lock before its line %.8s is stored", v->pid, line.text);
    }
    call_close(fd);
    log_end_line(&line);
}

/* A read under the lock has failed. That may last only while the session is in doubt, unless the ensemble has expired it.
 * ended_id: the last expired session when the lock was requested. */
static void check_not_lost(const struct visitor *v, int fd, int64_t session_id, int64_t ended_id)
{
    const struct zkc *z = process_current()->machine->zkc;
    while (z->ended_id == ended_id && z->ended_id < session_id && !process_current()->is_killed) {
        char byte;
        uint64_t connection = zkc_model_connection(z);
        fiber_pause(CONFIRM_US);
        call_rewind(fd);
        if (call_read(fd, &byte, 1) != -EIO) {
            return;
        }
        if (connection != 0 && connection == zkc_model_connection(z) && z->ended_id == ended_id &&
            !process_current()->is_killed) {
            timeline_fail("%d has lost its lock, and the ensemble has not expired its session",
                          v->pid);
        }
    }
}

void lock_visit(void)
{
    struct visitor v = { .pid = process_current()->pid, .is_shared = chance_one_in(3) };
    int fd = call_open(path, O_RDWR);
    if (fd < 0) {
        return;
    }
    int op = (v.is_shared ? LOCK_SH : LOCK_EX) | (chance_one_in(4) ? LOCK_NB : 0);
    const struct zkc *z = process_current()->machine->zkc;
    int64_t ended_id = z->ended_id;
    if (call_flock(fd, op) != 0) {
        call_close(fd);
        return;
    }
    enter(&v);
    int64_t session_id = z->session_id;
    int number = counted;
    int64_t left = 1 + chance_below(4);
    while (number >= 0 &&
           (left > 0 || zkc_model_is_cut_off(z))) { /* who is cut off does not know */
        number = read_number(&v, fd, number);
        fiber_pause(chance_below(left > 0 ? 2000 : 50000));
        left--;
    }
    if (number < 0) {
        check_not_lost(&v, fd, session_id, ended_id);
    }
    if (number >= 0 && !v.is_shared && chance_one_in(4)) {
        append_and_unlock(&v, fd, session_id);
    } else if (number >= 0 && !v.is_shared) {
        count_up(&v, fd, number);
    } else {
        leave(&v, fd);
    }
}

void lock_visit_directory(void)
{
    if (call_mkdir(directory_path) != 0) {
        return;
    }
    int pid = process_current()->pid;
    if (is_directory_held) {
        timeline_fail("%d has made a lock directory that another process holds", pid);
    }
    is_directory_held = true;
    const struct service before = present_service();
    const struct log_line line = log_begin_line();
    fiber_pause(chance_below(5000));
    is_directory_held = false;
    if (call_rmdir(directory_path) == 0 && is_calm_since(before) && line.is_written &&
        !log_has_line(&line)) {
        timeline_fail("%d has removed its lock before its line %.8s is stored", pid, line.text);
    }
    log_end_line(&line);
}
