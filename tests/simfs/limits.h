/* SPDX-License-Identifier: Apache-2.0 */
#ifndef TESTS_SIMFS_LIMITS_H
#define TESTS_SIMFS_LIMITS_H

/*
 * A run that shows a documented limit which random programs rarely reach. A seed means the same run only in one commit, so the
 * schedule is written out. It is EXEMPT_NEW_TAIL, in a mount with page_cache, after another client has made a file longer:
 *
 *      1. Some process calls stat. The daemon replies with the new size, but the kernel does not handle the reply yet.
 *      2. A reader begins a pass. The kernel discards the size that it gets, and returns the old version from its pages.
 *      3. The kernel handles the reply of step 1.
 *      4. The next read, which should find the end, returns the rest of the new version.
 *
 * Without the discarded reply, or without page_cache, the same steps must return the new version. The run also fails if the
 * limit is gone: then remove it from docs/dev/mount.md, with its exemption.
 */

/* Runs on a fiber, instead of programs_run. */
void limits_run(void);

#endif
