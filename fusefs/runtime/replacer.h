/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_REPLACER_H
#define FUSEFS_RUNTIME_REPLACER_H

/*
 * Programs that replace a file by deleting it and creating it again: install, cp --remove-destination, tar -x, and
 * mv from another file system. deferred_unlink.h has what is done for them. Any thread.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The monotonic time at which the thread's process began, or up to 10 ms before, if it is one of the programs; -1:
 * none of them, or not to be seen from here. */
int64_t replacer_started_ms(const char *programs, pid_t thread);

/* Whether the command line asks for an in-place edit with the backup suffix .tmp, as that of sed, perl or ruby does. False if it
 * cannot be read. */
bool replacer_edits_in_place(pid_t thread);

#endif
