/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_LOCKS_H
#define TESTS_SIMFS_LOCKS_H

/*
 * A number that programs of all machines count up, each under a lock of its file, and what they may rely on:
 *
 *      two are never inside, unless both only read. Who has lost his lock may not know it yet, but whatever he does with the
 *      file fails from the moment on in which somebody else has the lock
 *      who is inside sees all that was counted before
 */

/* The file is there when the run begins. */
void locks_begin(void);
/* Waits for a flock or fcntl lock, reads the number a few times, and counts it up if the lock is exclusive. */
void lock_visit(void);

/* Tries to lock by mkdir, appends a line to the log, and unlocks by rmdir. A failed call can leave the lock for good. */
void lock_visit_directory(void);
/* Takes the same lock as a client that is very near to the server, extends a file, and unlocks. The
 * holders in lock_visit_directory extend that file too, and check that stat shows the size that the
 * last holder has left. They must also find a marker file, if it has created one. */
void lock_visit_directory_elsewhere(void);

/* Takes an fcntl lock, reads a file of records, appends a record, and usually releases the lock by
 * closing the file. Every later holder must see that record, unless the writer's connection or
 * daemon has failed meanwhile, or its save has conflicted with such a writer's late save. */
void lock_visit_records(void);

#endif
