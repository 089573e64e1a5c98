/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/question.h"

#include <stdlib.h>

void question_fini(struct question *q)
{
    free(q->members);
    if (q->visitor) {
        admin_credentials_fini(q->visitor);
        free(q->visitor);
    }
    znode_view_free(q->znode);
    znode_edit_free(q->edit);
    backup_free(q->backup);
    shed_free(q->shed);
    rollback_free(q->rollback);
    server_lists_fini(&q->lists);
}
