/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_WARNINGS_H
#define CTL_PUBLISH_WARNINGS_H

/* Prints the findings about a change that the user may not have wanted. The same checks serve as
 * warnings and, with --strict, as reasons for a refusal. */
#include <stdbool.h>
#include <sys/types.h>

#include "ctl/base/program.h"

enum warnings_use {
    WARNINGS_AFTER_CHANGE, /* the change is stored, so the checks can read its result */
    WARNINGS_PREVIEW,      /* the checks predict the result */
    WARNINGS_REFUSAL,      /* the checks predict the result, and each finding stops the change */
};

struct warnings {
    const struct ctl_options *o;
    enum warnings_use use;
    bool is_rollback; /* the source is a saved value in the history of --history */
    int count;        /* the number of findings that have been printed */
    int base_count;   /* the number of printed findings that --base would have prevented */
};

void warnings_say(struct warnings *w, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Warns if an existing file keeps a mode that admits more readers than --mode would. */
void warnings_check_kept_mode(struct warnings *w, const char *path, mode_t mode);

#endif
