/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_CONTROL_H
#define FUSEFS_CORE_CONTROL_CONTROL_H

/*
 * The control directory of each directory: D/.zk/data (a handle on D's own data), and generated text:
 * D/.zk/stat, D/.zk/acl, ROOT/.zk/session, ROOT/.zk/stats (control_file.h); D/.zk/lock, an empty file to lock D by;
 * and directories in which znodes of other kinds are made: ephemeral, sequential ... (control_made.h). It is reached by name, and
 * listed only if the option says so. Its inodes are no znodes and cost no request until they are read.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct core;
struct inode;
struct report;

/* Returns the name of a file of the control directory dir, by its place in the listing; NULL behind the last. */
const char *control_file_name(const struct core *core, const struct inode *dir, size_t index);

/* Whether name in dir is the control directory's. */
bool control_is_name(const struct core *core, const struct inode *dir, const char *name);

/* Returns the control directory of dir. A caller who keeps it beyond the step takes a reference, here and for the next one. */
struct inode *control_get_dir(struct core *core, struct inode *dir);
/* Returns what has that name in a control directory, or NULL. */
struct inode *control_get_file(struct core *core, struct inode *control_dir, const char *name);

/* Returns the TTL that the name of a directory in D/.zk/ttl means; 0: none. It is whole seconds, written one way only. */
int64_t control_ttl_ms(const char *name);

/* Returns the figures of which the shell prints the file stat, session or stats. The caller frees them. */
struct report *control_report(struct core *core, struct inode *file);

#endif
