/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/znode_view.h"

#include <stdlib.h>

void znode_view_free(struct znode_view *v)
{
    if (!v) {
        return;
    }
    free(v->path);
    free(v->after);
    free(v->user);
    free(v->password);
    znode_search_free(v->search);
    subtree_copy_free(v->subtree);
    buf_fini(&v->data);
    buf_fini(&v->acl);
    buf_fini(&v->children);
    free(v);
}
