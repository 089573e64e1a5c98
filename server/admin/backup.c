/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/backup.h"

#include <stdlib.h>

void backup_free(struct backup *b)
{
    if (b) {
        admin_credentials_fini(&b->asker);
        free(b);
    }
}
