/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_MACHINE_H
#define TESTS_SIMFS_MACHINE_H

/* A host with one mount: its kernel's half is kernel.h, the other half is the daemon's own code. */
#include <stdbool.h>
#include <stdint.h>

#include "common/list.h"
#include "tests/simfs/fiber.h"

enum { MACHINES_MAX = 2, FILES_MAX = 64 };

struct device;
struct fusefs;
struct process;
struct vnode;

struct machine {
    int index;
    struct fusefs *fs;
    struct device *device; /* owned */
    struct process *daemon;
    bool has_page_cache; /* the mount option */
    bool has_posix;      /* the mount option */
    bool has_containers; /* most programs are hidden from the daemon */
    bool is_ready;
    bool is_over; /* the daemon is to end */
    struct waiters end;
    struct fiber *main; /* the daemon's */
    /* The kernel's, see vnode.h. */
    bool has_atomic_o_trunc;
    struct list vnodes;
    struct vnode *root;
    uint64_t attr_version;
    struct file *files[FILES_MAX];
};

extern struct machine machines[MACHINES_MAX];
extern int machine_count;

/* Starts a host, and mounts. */
struct machine *machine_begin(bool has_posix);
/* Unmounts; the fiber that runs waits for it. */
void machine_end(struct machine *m);

#endif
