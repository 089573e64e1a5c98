/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_EARLY_READER_H
#define FUSEFS_CORE_FILE_EARLY_READER_H

/*
 * Brings a watcher on the writer's host to the stored value. The kernel raises MODIFY at write(2), but other open files see the
 * bytes only once the ensemble has them. An early reader is a program that reads or stats the file in between.
 *
 * An open or a stat waits for a store in flight. It never waits for a draft, whose writer may be waiting for the reader. If a
 * program has seen the old state anyway, the mount raises MODIFY again at the store.
 *
 * Some libraries drop an event that closely follows another, so a late event follows. It is an ATTRIB, at which they also look at the
 * file. A late MODIFY would restart a loop of `inotifywait -e modify` that has itself made the save, for ever.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "fusefs/core/read/wait_queue.h"

struct core;
struct handle;
struct inode;

/* Returns the handle whose store this thread's open or stat has to wait for, or NULL. */
struct handle *early_reader_find_store(const struct inode *inode, pid_t thread);
/* Calls done with ZOK when the handle's store has ended, or has taken too long. */
void early_reader_wait(struct handle *writer, done_fn done, void *arg);
/* Ends the waits for the handle's store. */
void early_reader_wake(struct handle *writer);

/* Records a read through h, which did not include the unstored changes of other handles. */
void early_reader_note_read(const struct handle *h);
/* Records a stat that is being answered. */
void early_reader_note_stat(struct inode *inode, pid_t thread);
/* Records a write. Most programs stat their output before they write, which does not make them early readers. */
void early_reader_note_write(struct inode *inode, pid_t thread);

/* From a store to its late ATTRIB. chokidar drops events for 50 ms. */
enum { EARLY_READER_PAUSE_MS = 100 };

struct finished_store {
    int64_t began_ms; /* monotonic */
    bool changes_bytes;
    bool precedes_close; /* the writer's own CLOSE_WRITE is expected; not so for a log's lines */
};

/* Queues the events that the early readers of a successful store need. */
void early_reader_notify(struct core *core, struct inode *inode, struct finished_store store);

#endif
