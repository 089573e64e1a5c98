/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_REPLICATION_ABSENCE_WATCH_H
#define SERVER_RUNTIME_REPLICATION_ABSENCE_WATCH_H

/*
 * Detects when a member may serve alone, after its zoo.cfg has been reduced to its own server.N
 * line. The module sends ZAB_ON_OTHERS_ABSENT to the state machine once all other recorded members
 * have been absent for initLimit (F11, core/zab_sole.h). A member that merely does not respond does
 * not count as absent, because it may still be serving. The module runs on the event loop's thread.
 */
#include "server/net/election_port.h"
#include "server/runtime/base/runtime.h"

struct absence_watch {
    struct runtime *rt;
    struct election_port *port;
    struct loop_timer timer;
};

/* Starts checking periodically whether the other members are absent. The checks stop by themselves
 * once this server no longer wants to become the only member (ensemble_wants_to_be_sole). */
void absence_watch_start(struct absence_watch *w, struct runtime *rt, struct election_port *port);
void absence_watch_stop(struct absence_watch *w);

#endif
