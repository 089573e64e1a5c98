/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/reloads.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>

#include "tests/simfs/calls.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/inotify_model.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"

enum { THROTTLE_US = 50000, LENGTH_MAX = 500 };

const char reloads_path[] = "/reloads";
static const char *const paths[MACHINES_MAX] = { "/reloads/0", "/reloads/1" };

static struct config {
    bool is_read;      /* by the watcher, which otherwise calls stat */
    bool is_throttled; /* its watcher, which otherwise hears only MODIFY */
    int saves;         /* that have truncated the file */
    int successes;     /* among these */
    bool has_failed;   /* the last one */
    int close_writes;  /* raised by the event helper */
    int loaded_saves;  /* saves when the last load began, */
    int64_t loaded_us; /* and that time */
    int64_t loaded_len;
} configs[MACHINES_MAX];

static int own_index(void)
{
    return process_current()->machine->index;
}

void reloads_begin(void)
{
    ensemble_create(reloads_path, NULL, -1, 0);
    for (int i = 0; i < MACHINES_MAX; i++) {
        ensemble_create(paths[i], "x", 1, 0);
        configs[i].is_read = chance_one_in(2);
        configs[i].is_throttled = !chance_one_in(3);
    }
}

static void work(void)
{
    fiber_pause(chance_below(chance_one_in(2) ? 100 : 20000));
}

void reloads_save(void)
{
    struct config *c = &configs[own_index()];
    int fd = call_open(paths[own_index()], O_WRONLY | O_TRUNC);
    if (fd < 0) {
        return;
    }
    char text[LENGTH_MAX];
    size_t len = LENGTH_MAX - (size_t)++c->saves % LENGTH_MAX;
    memset(text, 'x', len);
    work();
    bool is_written = call_write(fd, text, len) == (ssize_t)len;
    work();
    c->has_failed = call_close(fd) != 0 || !is_written;
    c->successes += !c->has_failed;
    timeline_note("reloads   saved %zu bytes: %d", len, !c->has_failed);
}

static int64_t read_length(const char *path)
{
    char text[LENGTH_MAX];
    int fd = call_open(path, O_RDONLY);
    if (fd < 0) {
        return fd;
    }
    int64_t len = call_read(fd, text, sizeof(text));
    call_close(fd);
    return len;
}

static int64_t stat_length(const char *path)
{
    struct fuse_attr attr;
    int rc = call_stat(path, &attr);
    return rc ? rc : (int64_t)attr.size;
}

bool reloads_load(void)
{
    struct config *c = &configs[own_index()];
    c->loaded_saves = c->saves;
    c->loaded_us = timeline_now_us();
    c->loaded_len = (c->is_read ? read_length : stat_length)(paths[own_index()]);
    timeline_note("reloads   loaded %lld bytes", (long long)c->loaded_len);
    return c->loaded_len >= 0;
}

/* A watcher that drops all events of a save misses it on a local disk too. */
bool reloads_hear(const struct inotify_news *news)
{
    struct config *c = &configs[own_index()];
    if (atoi(news->name) != own_index()) {
        return false;
    }
    c->close_writes += news->is_of_helper && (news->mask & IN_CLOSE_WRITE);
    if (!c->is_throttled) {
        return news->mask & IN_MODIFY;
    }
    bool is_dropped = c->loaded_saves == c->saves && timeline_now_us() < c->loaded_us + THROTTLE_US;
    return (news->mask & (IN_MODIFY | IN_ATTRIB)) && !is_dropped;
}

void reloads_check(void)
{
    const struct config *c = &configs[own_index()];
    const char *path = paths[own_index()];
    int stored_len = ensemble_entry(path)->stat.dataLength;
    if (!c->has_failed && c->loaded_len != stored_len) {
        timeline_fail("the watcher of %s ends on %lld bytes, and %d are stored", path,
                      (long long)c->loaded_len, stored_len);
    }
    if (c->close_writes > c->saves - c->successes + process_current()->machine->takeovers) {
        timeline_fail("the mount has repeated %d CLOSE_WRITE events of %s", c->close_writes, path);
    }
}
