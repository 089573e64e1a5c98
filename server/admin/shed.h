/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_SHED_H
#define SERVER_ADMIN_SHED_H

/* The request and the result of the command `shed_connections` of Apache's AdminServer, which
 * closes a percentage of the client connections so that those clients move to other servers. Any
 * thread may use the struct, but only one thread at a time. */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/buf.h"
#include "server/admin/admin_credentials.h"

struct shed {
    /* These fields describe the client's request. */
    struct admin_credentials asker;
    int percentage;
    /* These fields hold the result of the request. */
    bool is_allowed;
    int64_t count; /* the number of connections that the server has closed */
};

/* Parses a request body of the form {"percentage": N}, where N is an integer from 0 to 100. Other
 * keys in the JSON object are ignored. Returns a new request, or NULL if the body is not such an
 * object. */
struct shed *shed_parse(const struct buf *body);
void shed_print(const struct shed *s, json_t *out);
/* Frees the request. Does nothing if s is NULL. */
void shed_free(struct shed *s);

#endif
