/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_UNIT_MOUNT_CALLS_H
#define TESTS_UNIT_MOUNT_CALLS_H

/* A mount with one file, /f, and the requests that the kernel sends for it. */
#include "fusefs/core/notify/notify.h"
#include "tests/unit/mount_world.h"

#include <errno.h>
#include <fcntl.h>

static const struct Stat root_stat = { .czxid = 1, .mzxid = 1, .pzxid = 5, .numChildren = 1 };
static const struct Stat old = { .czxid = 5,
                                 .mzxid = 7,
                                 .pzxid = 5,
                                 .version = 2,
                                 .dataLength = 8 };
static const struct Stat made = { .czxid = 9,
                                  .mzxid = 9,
                                  .pzxid = 9,
                                  .ephemeralOwner = 1,
                                  .dataLength = 1 };
static uint64_t file; /* node id of /f, which has "old text" */

static inline uint64_t look_up(uint64_t dir, const char *name)
{
    call((struct op){ .kind = OP_LOOKUP, .ino = dir, .name = name });
    assert_int_equal(reply, 0);
    return replied.entry.ino;
}

/* The root is armed, and all is known of /f. */
static inline int set_up(void **state)
{
    world_begin(state);
    call((struct op){ .kind = OP_GETATTR, .ino = FUSE_ROOT_ID });
    answer_acl("acl /", &root_stat);
    answer_data("data /", &root_stat, NULL);
    answer_names("names /", &root_stat, "f");
    answer_stat("stat /f", &old);
    answer_acl("acl /f", &old);
    answer_names("names /f", &old, "");
    call((struct op){ .kind = OP_GETATTR, .ino = FUSE_ROOT_ID });
    file = look_up(FUSE_ROOT_ID, "f");
    return 0;
}

/* Returns what goes with operations on the open file. */
static inline struct fuse_file_info open_file(int flags)
{
    call((struct op){ .kind = OP_OPEN, .ino = file, .has_file = true, .file.flags = flags });
    if (reply == NO_REPLY) {
        answer_data("data /f", &old, "old text");
    }
    assert_int_equal(reply, 0);
    return replied.file;
}

static inline void call_on(enum op_kind kind, uint64_t ino, struct fuse_file_info fi,
                           const char *bytes)
{
    fi.lock_owner = THREAD;
    call((struct op){ .kind = kind,
                      .ino = ino,
                      .has_file = true,
                      .file = fi,
                      .bytes = bytes,
                      .size = bytes ? strlen(bytes) : 100 });
}

static inline void call_create(uint64_t dir, const char *name)
{
    call((struct op){ .kind = OP_CREATE,
                      .ino = dir,
                      .name = name,
                      .flags = 0644,
                      .has_file = true,
                      .file.flags = O_WRONLY | O_CREAT | O_TRUNC });
}

/* Returns the open file; *ino is its node id. */
static inline struct fuse_file_info create(uint64_t dir, const char *name, uint64_t *ino)
{
    call_create(dir, name);
    assert_int_equal(reply, 0);
    *ino = replied.entry.ino;
    return replied.file;
}

/* The caller of the one request that waits has had a signal, and is looked at. */
static inline void signal_caller(enum caller spec)
{
    const struct request *r = list_entry(core->requests.waiting.next, struct request, link);
    query_results[PROC_QUERY_SIGNALS] = spec;
    run_notifier((struct mount_event){ .kind = MOUNT_ON_SIGNAL, .id = r->id });
    pass_time();
}

static inline void drain_notifier(void)
{
    for (int64_t due_ms; (due_ms = notify_due_ms(core)) != INT64_MAX;) {
        now_ms = due_ms > now_ms ? due_ms : now_ms;
        run_notifier((struct mount_event){ .kind = MOUNT_ON_NOTIFY });
    }
}

static inline uint64_t count_events(enum event_kind kind)
{
    drain_notifier();
    close_session();
    return core->stats.events[kind];
}

#endif
