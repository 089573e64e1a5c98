/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SHELL_QUOTE_H
#define COMMON_SHELL_QUOTE_H

/* Quotes the arguments of a command that a message asks the user to run. This module is pure (it
 * does no I/O). */

/* Returns text that a POSIX shell reads as exactly this one word. A word without special characters
 * is returned unchanged, and any other word in quotes. The caller frees the result. */
char *shell_quote(const char *word) __attribute__((returns_nonnull));

#endif
