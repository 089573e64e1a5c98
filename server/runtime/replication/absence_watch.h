/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_REPLICATION_ABSENCE_WATCH_H
#define SERVER_RUNTIME_REPLICATION_ABSENCE_WATCH_H

/*
 * On a member whose zoo.cfg has been reduced to its own line: tells the core when all other recorded members have been absent for
 * initLimit (F11, core/zab_sole.h). A silent member is not absent, because it may be serving. Loop thread.
 */
#include "server/net/election_port.h"
#include "server/runtime/base/runtime.h"

struct absence_watch {
    struct runtime *rt;
    struct election_port *port;
    struct loop_timer timer;
};

/* Ends by itself if this server is no such member, or no longer. */
void absence_watch_start(struct absence_watch *w, struct runtime *rt, struct election_port *port);
void absence_watch_stop(struct absence_watch *w);

#endif
