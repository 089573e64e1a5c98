/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_COMPAT_NAMES_H
#define FUSEFS_CORE_COMPAT_NAMES_H

/* Which names are those of scratch files, by the list of option scratch=. PURE. */
#include <stdbool.h>

/* Shell patterns, each but the last followed by a colon. See docs/mount/programs.md for whose names they are. */
#define SCRATCH_PATTERNS                                                                           \
    ".*.sw?:.*.swpx:4913:*~:.#*:#*#:*.tmp:.goutputstream-*:config.lock:.gitconfig.lock:"           \
    "sed??????:XX??????:.*.??????"

/* Those among them that stay for as long as an editor is at work, and tell others on this host of that: swap files, lock
 * files and what emacs saves by itself. */
#define SCRATCH_SESSION_PATTERNS ".*.sw?:.*.swpx:.#*:#*#"

/* Those that only the program which made them goes on with. The others are renamed by the next command of a script, too. */
#define SCRATCH_OWN_PATTERNS "*~:.goutputstream-*:config.lock:.gitconfig.lock"

/* Those that are lock files too. They are created in the ensemble if possible, see ops/ops_memfile.c. */
#define SCRATCH_LOCK_PATTERNS "config.lock:.gitconfig.lock"

/* Whether one of the patterns matches. One that ends in ?????? stands for what mkstemp(3) makes up: it
 * matches only what is created as mkstemp does, since any word of six letters would fit. */
bool names_match(const char *patterns, const char *name, bool is_mkstemp);

/* Returns the name of the file that a scratch file of this name is about, by the habits of those programs: f~, f.~1~, f.tmp,
 * #f#, .f.swp, .f.un~ and .f.AbCdEf are about f; the last three may also be about .f. The caller frees it. NULL: the name says none. */
char *names_origin(const char *name);

#endif
