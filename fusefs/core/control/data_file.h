/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_DATA_FILE_H
#define FUSEFS_CORE_CONTROL_DATA_FILE_H

/*
 * This module implements the option dir_data=NAME, which shows the data of a directory D as the
 * file D/NAME, in addition to D/.zk/data. The file exists while D has data or while the file is
 * open. If D has a child znode called NAME, that child takes precedence.
 */
#include <stdbool.h>

struct core;
struct inode;
struct op;
struct request;

/* Returns true if this name in dir refers to the directory's own data (option dir_data), whether or
 * not that file currently exists. */
bool data_file_is_name(const struct core *core, const struct inode *dir, const char *name);

/* Returns the inode of the file that shows dir's data, or NULL if that file does not exist. A
 * caller that keeps the inode beyond the current call of mount_step must take a reference. */
struct inode *data_file_find(struct core *core, struct inode *dir);

/* Handles a CREATE or MKNOD of the file that shows dir's data (option dir_data=), and replies to
 * the request. The data of the directory's znode change only later, when the file's contents are
 * sent to ZooKeeper. */
void data_file_create(struct request *r, const struct op *op, struct inode *dir);

/* Handles an UNLINK of the file that shows dir's data, by setting the directory's data to an empty
 * value, and replies to the request. */
void data_file_unlink(struct request *r, struct inode *dir);

#endif
