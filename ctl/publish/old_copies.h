/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_OLD_COPIES_H
#define CTL_PUBLISH_OLD_COPIES_H

/* Keeps a history as private as its file, which may have been restricted since it was published. */
#include "ctl/publish/history.h"

/* Takes from the saved values and the log the readers whom the published file or directory keeps
 * out, and gives them no new reader. To keep the usual cost constant, the other copies are examined
 * only if the newest or the oldest has such readers. The ACLs in a directory cost a request each,
 * so they are compared only if reads_acls is true. Prints the cause of a failure. */
int old_copies_restrict(const struct history *h, const struct history_log *log, bool reads_acls);

#endif
