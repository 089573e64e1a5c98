/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_REDACT_H
#define COMMON_REDACT_H

/* Keeps passwords out of messages about refused arguments, which end up in journals and in bug
 * reports. This module is pure. */

/* Returns a copy of word in which "..." replaces whatever follows the first "=" or ":", as in
 * "auth=..." or "digest:...". The caller frees it. */
char *redact_value(const char *word);

#endif
