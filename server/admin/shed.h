/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_SHED_H
#define SERVER_ADMIN_SHED_H

/* A share of the clients' connections that is to be closed, so that these clients go to other servers: the command
 * shed_connections of Apache's AdminServer. Any thread, one at a time. */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "server/admin/admin_credentials.h"

struct shed {
    /* What is asked: */
    struct admin_credentials asker;
    int percentage;
    /* The answer: */
    bool is_allowed;
    int64_t count; /* of those that were closed */
};

/* Of {"percentage": 0 to 100}. NULL: it is something else. */
struct shed *shed_parse(const struct buf *body);
void shed_print(const struct shed *s, json_t *out);
/* NULL is fine. */
void shed_free(struct shed *s);

#endif
