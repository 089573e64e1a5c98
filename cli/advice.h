/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLI_ADVICE_H
#define CLI_ADVICE_H

/* Provides hints on what the user can do after a failed request, for errors whose zkCli message
 * does not explain the remedy. This module is pure (it does no I/O). */

/* Returns a one-line hint as a constant string without a newline, or NULL if the error needs no
 * hint. rc is the libzookeeper error code of a request to a server that was reachable, and command
 * is the name of the command that the user typed. */
const char *advice_find(int rc, const char *command);

#endif
