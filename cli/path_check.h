/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_PATH_CHECK_H
#define CLI_PATH_CHECK_H

/* Says what is wrong with a path in the words of ZooKeeper's Java client, before the server only says
 * that something is. Pure. */

/* NULL if it is one; else the reason, which the caller frees. */
char *path_check(const char *path);

#endif
