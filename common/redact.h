/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_REDACT_H
#define COMMON_REDACT_H

/* Keeps passwords out of messages about refused arguments, which end up in journals and in bug
 * reports. This module is pure. */
#include <stdbool.h>

/* Returns a copy of word in which "..." replaces whatever follows the first "=" or ":", as in
 * "auth=..." or "digest:...". The caller frees it. */
char *redact_value(const char *word);

/* Works like redact_value for a word that was not understood. Unless it is a typo of a known name,
 * a long option or NAME=VALUE, the word may itself be a password, as in -pSECRET. Only its first
 * letter is kept then. */
char *redact_unknown(const char *word, bool is_typo);

/* Works like redact_value for the name of a missing file, if it looks like USER:PASSWORD. */
char *redact_path(const char *path);

/* Returns what may be shown of the name of a missing file that should hold a password. Unless the
 * name begins with /, ./ or ../, it may be the password itself. The caller frees the result. */
char *redact_secret_path(const char *path);

#endif
