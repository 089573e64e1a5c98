/* SPDX-License-Identifier: Apache-2.0 */
#include "server/admin/admin_credentials.h"

#include <stdlib.h>

void admin_credentials_fini(struct admin_credentials *a)
{
    free(a->user);
    free(a->password);
    free(a->subject);
}
