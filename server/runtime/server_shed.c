/* SPDX-License-Identifier: Apache-2.0 */
/* Clients that are sent to other servers. Loop thread. */
#include "server/runtime/server_parts.h"

#include <inttypes.h>

#include "common/log.h"

/* Those that are closed stand as evenly among the others as the share allows. */
static int64_t close_share(struct server *s, int percentage)
{
    int64_t closed = 0;
    int due = 0; /* in hundredths of a connection */
    list_for_each_safe (it, next, &s->port.conns.open) {
        due += percentage;
        if (due >= 100) {
            due -= 100;
            closed++;
            client_conn_close(list_entry(it, struct client_conn, link));
        }
    }
    return closed;
}

void server_shed(struct server *s, struct question *q)
{
    struct shed *shed = q->shed;
    shed->is_allowed = server_may_do_all(s, &shed->asker);
    if (shed->is_allowed) {
        int before = s->port.count;
        shed->count = close_share(s, shed->percentage);
        log_info("admin", "closed %" PRId64 " of %d connections, as shed_connections has asked",
                 shed->count, before);
    }
    worker_push(&s->admin.worker, &q->item);
}
