/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SPELLING_H
#define COMMON_SPELLING_H

/* Finds the known name that a mistyped option, command or key is closest to. Pure. */

/* A name ends at its first "=", so that an option may have its value attached. */
struct spelling {
    const char *typed; /* borrowed */
    const char *best;  /* borrowed; NULL: no name offered so far is close */
    int mistakes;      /* of best */
};

/* Makes name the best one if it is close to the typed one, and closer than those offered before. */
void spelling_offer(struct spelling *s, const char *name);

#endif
