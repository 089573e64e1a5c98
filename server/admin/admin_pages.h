/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_ADMIN_ADMIN_PAGES_H
#define SERVER_ADMIN_ADMIN_PAGES_H

/*
 * START HERE for the admin port: what is at which URL.
 *
 *      /                            the status page (page/), which asks for the next four
 *      /status                      the server, its ensemble, its last minutes (status.h)
 *      /znode?path=PATH&after=NAME  a znode that world:anyone may read, or who has signed in
 *      /znode/search?path=&name=    the znodes below it whose name contains a text (znode_search.h)
 *      /znode/export?path=PATH      its subtree, as `zkcli export` writes it (subtree_copy.h)
 *      /commands, /commands/NAME    Apache's AdminServer (commands.h); the path is admin.commandURL
 *      /commands/snapshot           a backup (backup.h)
 *      /commands/restore            the way back (rollback.h)
 *      /metrics                     for Prometheus (metrics.h); also at a port of its own
 *      /live                        200: the server's loop answers
 *      /ready                       200: it serves clients, in touch with a leader; else 503
 */
#include "server/admin/http_port.h"
#include "server/config/config.h"

/* http_port_options.greet and begin; their arg is the struct config, which must outlive the port. */
bool admin_pages_greet(struct http_request *r);
bool admin_pages_begin(struct http_request *r);
/* The same for a port that has /metrics and nothing else. */
bool metrics_pages_begin(struct http_request *r);

#endif
