/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_quotas.h"

#include <stdlib.h>
#include <string.h>

#include "client/reply_headers.h"
#include "client/zkc/zkc_call.h"
#include "common/hosts.h"
#include "common/path_below.h"
#include "common/proto/quota_text.h"
#include "common/xalloc.h"

/* A recursive watch on an ancestor reports a new child under the child's own path. */
void zkc_quotas_note_reply(struct zkc *z, const struct reply_header_fields *head)
{
    size_t len = strlen(QUOTA_ROOT);
    if (head->path && head->path_len >= len && memcmp(head->path, QUOTA_ROOT, len) == 0) {
        atomic_fetch_add(&z->quota_changes, 1);
    }
}

void zkc_quotas_note_closed(struct zkc *z)
{
    atomic_fetch_add(&z->quota_changes, 1);
}

void zkc_quotas_note_unwatch(struct zkc *z, const char *path)
{
    const char *chroot = hosts_chroot(z->options->hosts);
    char *on_server = xasprintf("%s%s", chroot, chroot[0] && !path[1] ? "" : path);
    if (path_is_within(QUOTA_ROOT, on_server)) {
        atomic_fetch_add(&z->quota_changes, 1);
    }
    free(on_server);
}
