/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SPELLING_H
#define COMMON_SPELLING_H

/* Finds the known name that is closest to a mistyped option, command or key. This module is pure
 * (it does no I/O). */

/* The state of a search for the name closest to `typed`. Names are compared only up to their first
 * "=", so an option may have its value attached. */
struct spelling {
    const char *typed; /* borrowed; the name that the user typed */
    const char *best;  /* borrowed; the closest name so far, or NULL if no name was close */
    int mistakes;      /* the edit distance between typed and best */
};

/* Stores name in s->best if it is close to s->typed, and closer than every name offered before. */
void spelling_offer(struct spelling *s, const char *name);

#endif
