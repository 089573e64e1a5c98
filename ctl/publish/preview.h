/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_PREVIEW_H
#define CTL_PUBLISH_PREVIEW_H

/* Prints what `zkfsctl publish --dry-run` would change. This module writes nothing to the tree. */
#include "ctl/base/program.h"
#include "ctl/publish/history.h"

/* Lists the changes from the loaded value of `file` to sm->value, which must differ. `d` is the
 * published directory, or NULL for a single file. Returns an exit status. */
int preview_change(const struct ctl_options *o, const struct publish *sm, struct history *h,
                   const struct place *file, struct directory *d);

#endif
