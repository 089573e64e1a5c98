/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_INVISIBLE_H
#define COMMON_INVISIBLE_H

/* Detects characters that are invisible or look like other characters, such as no-break spaces and
 * typographic quotes. They get into a line when a user copies it from an editor or a web page. This
 * module is pure (it does no I/O). */

/* Searches a line of text for the common invisible or look-alike characters that invisible.c lists.
 * Returns a constant message that names the character, or NULL if the line has none of them. */
const char *invisible_find(const char *text);

#endif
