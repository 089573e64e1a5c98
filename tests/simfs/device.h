/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_DEVICE_H
#define TESTS_SIMFS_DEVICE_H

/*
 * /dev/fuse between the simulated kernel and the daemon's own code, whose reads and writes of it end here. Each request
 * that is asked is answered once.
 */
#include <stddef.h>
#include <stdint.h>

struct machine;
struct process;

void device_begin(struct machine *m);
/* The daemon's threads have ended. */
void device_note_kill(struct machine *m);
/* For the daemon. */
int device_fd(const struct machine *m);

/* One request of the process that runs, which waits for its answer: the answer's length, or -errno. name and new_name end
 * the request, and may be NULL. */
int device_ask(struct machine *m, uint32_t opcode, uint64_t nodeid, const void *in, size_t in_len,
               const char *name, const char *new_name, void *out, size_t out_size);
/* Nobody waits for this one. */
void device_tell(struct machine *m, uint32_t opcode, uint64_t nodeid, const void *in, size_t in_len);

/* The process has had a signal: the daemon is told, if it works for the process. */
void device_interrupt(const struct process *p);

#endif
