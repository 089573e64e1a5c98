/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_NOTIFY_KERNEL_SIZE_H
#define FUSEFS_CORE_NOTIFY_KERNEL_SIZE_H

/*
 * Keeps an outdated file size in the kernel from truncating or padding what programs read.
 * sendfile, splice, memory mappings and AIO all stop at the size that the kernel
 * has cached, and an invalidation does not refresh that size. An open for reading therefore waits
 * until the size is safe.
 *
 * If the kernel's size is too small, the mount raises it by sending the file's last byte with
 * FUSE_NOTIFY_STORE. If it is too large, the first short read lowers it, unless an invalidation
 * overlaps that read. The mount therefore sends any pending invalidation first.
 *
 * inode.kernel.size_min is a lower bound on the kernel's size. Every reply from which the kernel
 * may take a smaller size lowers the bound (inode_note_size). Such a reply never raises the bound,
 * because the kernel may discard the reply. The bound is reset when the last writer releases the
 * file.
 */
#include <stdbool.h>
#include <stddef.h>

struct core;
struct inode;

/* Returns true if the file size that the kernel has cached may be wrong, and the mount is able to
 * correct it. An open for reading must then call invalidation_first with STALE_SIZE, and wait until
 * that invalidation has been sent. */
bool kernel_size_is_unsafe(const struct core *core, struct inode *inode);

/* Returns true if the file size that the kernel has cached should be increased as soon as another
 * host extends the file. Open descriptors need this, especially after they acquire a lock. With the
 * option page_cache it is unnecessary, because the kernel requests the size before it reads. */
bool kernel_size_follows_changes(const struct core *core, const struct inode *inode);

/* Handles a znode's value that has arrived later than its Stat. The mount needs the value in order
 * to increase the file size that the kernel has cached, so the invalidation for the Stat could not
 * do that. This function queues another invalidation where needed. */
void kernel_size_note_late_value(struct core *core, struct inode *node);

/* Adds the actions that increase the file size in the kernel to the length of the cached value, if
 * that is necessary and possible. Only invalidation.c calls this function. */
void kernel_size_raise(struct core *core, struct inode *inode);

/* Records that a successful write(2) ended at the offset `end`, so that the kernel's size of the
 * file is at least that large. */
void kernel_size_note_write(struct inode *inode, size_t end);

#endif
