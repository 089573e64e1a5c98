/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_COMPAT_H
#define FUSEFS_CORE_COMPAT_COMPAT_H

/* Provides the callbacks through which the lower layers, file/ and tree/, call the workarounds for
 * particular programs and kernels in compat/. */
#include "fusefs/core/file/compat_hooks.h"

extern const struct compat_hooks compat_hook_table;

/* Returns true if the kernel's cached pages of an open file must not change. This is the callback
 * cache.keeps_pages. It calls handle_keeps_pages, and treats a file that matches
 * names_needs_new_inode as if the mount option `replace=` had selected that file. */
bool compat_keeps_pages(const struct inode *inode, bool is_selected);

#endif
