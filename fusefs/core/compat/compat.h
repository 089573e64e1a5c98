/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_COMPAT_H
#define FUSEFS_CORE_COMPAT_COMPAT_H

/* Connects the modules of this directory to file/. */
#include "fusefs/core/file/compat_hooks.h"

extern const struct compat_hooks compat_hook_table;

#endif
