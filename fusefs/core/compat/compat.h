/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_COMPAT_H
#define FUSEFS_CORE_COMPAT_COMPAT_H

/* Connects the modules of this directory to file/ and tree/. */
#include "fusefs/core/file/compat_hooks.h"

extern const struct compat_hooks compat_hook_table;

/* For cache.keeps_pages: handle_keeps_pages, with the files of names_needs_new_inode selected too. */
bool compat_keeps_pages(const struct inode *inode, bool is_selected);

#endif
