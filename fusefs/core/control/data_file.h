/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_CONTROL_DATA_FILE_H
#define FUSEFS_CORE_CONTROL_DATA_FILE_H

/*
 * -o dir_data=NAME: D/NAME is a second name for D/.zk/data. It exists while D has data or the file is open. A child of D that
 * is called NAME takes precedence.
 */
#include <stdbool.h>

struct core;
struct inode;
struct op;
struct request;

/* Whether name in dir stands for the directory's data, whether or not the file exists. */
bool data_file_is_name(const struct core *core, const struct inode *dir, const char *name);

/* Returns the file of dir; NULL if it does not exist. A caller that keeps it beyond the step takes a reference. */
struct inode *data_file_find(struct core *core, struct inode *dir);

/* Answers a CREATE or MKNOD of the file. The directory's data are set when it is stored. */
void data_file_create(struct request *r, const struct op *op, struct inode *dir);

/* Answers an UNLINK of the file, which empties the directory's data. */
void data_file_unlink(struct request *r, struct inode *dir);

#endif
