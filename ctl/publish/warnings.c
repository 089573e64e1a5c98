/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/publish/warnings.h"

#include <stdarg.h>
#include <stdlib.h>

#include "common/xalloc.h"
#include "ctl/base/say.h"
#include "ctl/core/protection.h"

void warnings_say(struct warnings *w, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    char *text = xvasprintf(format, ap);
    va_end(ap);
    say("%s: %s", w->use == WARNINGS_REFUSAL ? "refused" : "warning", text);
    free(text);
    w->count++;
}

void warnings_check_kept_mode(struct warnings *w, const char *path, mode_t mode)
{
    if (protection_is_more_readable(mode, (mode_t)w->o->access.mode)) {
        warnings_say(w,
                     "%s exists and keeps its mode %03o, because --mode applies only to a new "
                     "file; use chmod to restrict it",
                     path, (unsigned)mode);
    }
}
