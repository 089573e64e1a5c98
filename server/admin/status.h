/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_STATUS_H
#define SERVER_ADMIN_STATUS_H

/* What the status page asks for, as JSON. Any thread. */
#include <jansson.h>

#include "server/admin/question.h"

enum { STATUS_LISTS = LIST_MEMBERS | LIST_RECENT };

/* The server, its ensemble as far as it knows, its figures and its last minutes. */
json_t *status_to_json(const struct question *q);

/* q->znode or the matches of its search, or why it cannot be shown. For an export, only why it is refused. */
json_t *znode_to_json(const struct question *q);

#endif
