/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/shells.h"

#include <fcntl.h>
#include <string.h>

#include <zookeeper/zookeeper.h>

#include "tests/simfs/calls.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/zkc_model.h"

/* Longer than the time for which the mount reuses an answer. */
enum { PAUSE_US = 110000 };

static const char *const dirs[MACHINES_MAX] = { "/shell0", "/shell1" };
static const char *const files[MACHINES_MAX] = { "/shell0/f", "/shell1/f" };
static const char *const new_files[MACHINES_MAX] = { "/shell0/new", "/shell1/new" };
static const char *const limited[MACHINES_MAX] = { "/" SHELLS_LIMITED_NAME "/0",
                                                   "/" SHELLS_LIMITED_NAME "/1" };

void shells_begin(void)
{
    ensemble_create("/" SHELLS_LIMITED_NAME, NULL, -1, 0);
    for (int i = 0; i < MACHINES_MAX; i++) {
        ensemble_create(dirs[i], NULL, -1, 0);
        ensemble_create(files[i], "x", 1, 0);
        ensemble_create(limited[i], "x", 1, 0);
    }
}

bool shells_has_quota(const char *path)
{
    return strcmp(path, limited[0]) == 0 || strcmp(path, limited[1]) == 0;
}

/* Returns the descriptor if the shell's command would have the status 0, and otherwise -1. */
static int echo(const char *path, int flags, size_t len)
{
    static const char text[SHELLS_QUOTA_BYTES + 1] = "line";
    int fd = call_open(path, O_WRONLY | O_CREAT | flags);
    if (fd >= 0 && call_write(fd, text, len) != (ssize_t)len) {
        call_close(fd);
        return -1;
    }
    return fd < 0 ? -1 : fd;
}

static int any_redirection(void)
{
    return chance_one_in(2) ? O_TRUNC : O_APPEND;
}

static void save_without_right(int index)
{
    bool is_new = chance_one_in(3);
    const char *closed = is_new ? dirs[index] : files[index];
    const char *path = is_new ? new_files[index] : files[index];
    int lost = is_new ? ZOO_PERM_CREATE : ZOO_PERM_WRITE | (chance_one_in(3) ? ZOO_PERM_READ : 0);
    ensemble_set_perms(closed, ZOO_PERM_ALL & ~lost);
    if (echo(path, any_redirection(), 1) >= 0) {
        timeline_fail("a shell saves %s with the status 0, although the ACL forbids it", path);
    }
    ensemble_set_perms(closed, ZOO_PERM_ALL);
}

/* An outage does not fail the write of a save that has begun. */
static void save_too_much(const struct machine *m)
{
    uint64_t connection = zkc_model_connection(m->zkc);
    int takeovers = m->takeovers;
    int fd = echo(limited[m->index], any_redirection(), SHELLS_QUOTA_BYTES + 1);
    if (fd < 0) {
        return;
    }
    if (connection && connection == zkc_model_connection(m->zkc) && takeovers == m->takeovers &&
        !zkc_model_is_cut_off(m->zkc)) {
        timeline_fail("a shell exceeds the quota of %s with the status 0", limited[m->index]);
    }
    call_close(fd);
}

/* The line breaks in other fibers, and only in some runs. */
static void save_plainly(const struct machine *m)
{
    int64_t began_us = timeline_now_us();
    bool was_cut_off = zkc_model_is_cut_off(m->zkc);
    int fd = echo(files[m->index], any_redirection(), 1);
    if (fd < 0) {
        return;
    }
    if (was_cut_off && zkc_model_resumed_us(m->zkc) < began_us) {
        timeline_fail("a shell saves %s with the status 0, without a server", files[m->index]);
    }
    call_close(fd);
}

void shells_save(void)
{
    const struct machine *m = process_current()->machine;
    fiber_pause(PAUSE_US);
    if (chance_one_in(2)) {
        save_plainly(m);
    } else if (chance_one_in(2)) {
        save_without_right(m->index);
    } else {
        save_too_much(m);
    }
}
