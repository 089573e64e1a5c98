/* SPDX-License-Identifier: Apache-2.0 */
/* Implements /commands/shed_connections, which closes a percentage of the client connections so
 * that those clients move to other servers. */
#include "server/runtime/admin/admin_internal.h"

#include <inttypes.h>

#include "common/log.h"

/* Closes the given percentage of the client connections, spread evenly over the list of
 * connections. Returns the number of closed connections. */
static int64_t close_share(struct admin *admin, int percentage)
{
    int64_t closed = 0;
    /* Each connection adds `percentage` to this sum, and a connection is closed whenever the sum
     * reaches 100. */
    int due = 0;
    list_for_each_safe (it, next, &admin->rt->port.conns.open) {
        due += percentage;
        if (due >= 100) {
            due -= 100;
            closed++;
            client_conn_close(list_entry(it, struct client_conn, link));
        }
    }
    return closed;
}

void admin_shed(struct admin *admin, struct question *q)
{
    struct shed *shed = q->shed;
    shed->is_allowed = admin_has_full_access(admin, &shed->asker);
    if (shed->is_allowed) {
        int before = admin->rt->port.count;
        shed->count = close_share(admin, shed->percentage);
        log_info("admin", "closed %" PRId64 " of %d connections, as shed_connections has asked",
                 shed->count, before);
    }
    worker_push(&admin->worker, &q->item);
}
