/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_ATTR_H
#define FUSEFS_CORE_FILE_ATTR_H

/* Attributes as stat(2) shows them, and how long the kernel may keep them. */
#include <stdbool.h>
#include <sys/stat.h>
#include <sys/types.h>

#include <fuse_lowlevel.h>

/* Seconds; the kernel's way to say "until told otherwise". */
#define ATTR_FOREVER 1e9

/* The kernel's size of a text file, for which stat shows 0. With 0, sendfile and splice would report an empty file. With this
 * they ask for a page, which is refused, and programs fall back on read(2). */
enum { ATTR_TEXT_SIZE = 2 };

struct core;
struct handle;
struct inode;

/* Returns the inode number that programs see. */
ino_t attr_st_ino(const struct inode *inode);

/* Fills in the published state; with the size that h sees, if h is not NULL and sees another one. */
void attr_fill(const struct core *core, const struct inode *inode, const struct handle *h,
               struct stat *out);

/* Returns the seconds for which the kernel may keep them: practically for ever while a watch covers the copy and no handle needs
 * the kernel to ask again, otherwise 0. */
double attr_timeout(const struct core *core, const struct inode *inode);

/* Fills in an entry with attributes, and counts the kernel's reference. reply_entry_sent gives that back if the answer fails. */
void attr_fill_entry(const struct core *core, struct inode *inode, struct fuse_entry_param *out);

#endif
