/* SPDX-License-Identifier: Apache-2.0 */
#include "server/runtime/replication/split_brain.h"

#include <inttypes.h>
#include <stdlib.h>

#include "common/clock.h"
#include "common/log.h"
#include "server/core/zab_config.h"

static const char module[] = "zab";

/* ---- warning of a risk of split brain -------------------------------------------------------- */

static void warn_of_other_file(struct split_brain_watch *w, const struct zab *z, int64_t sid,
                               const struct notification *n)
{
    const struct quorum_config *active = z->ensemble.active;
    struct quorum_config *other = zab_read_other_file(z, n);
    if (other && quorum_config_may_part(other, active) &&
        quiet_may_tell(&w->other_file, clock_now_ms())) {
        struct buf text = BUF_EMPTY;
        quorum_config_print_sids(other, &text);
        buf_append_str(&text, ", and the ensemble has");
        quorum_config_print_sids(active, &text);
        char *members = buf_take_str(&text);
        log_warn(
            module,
            "risk of split brain: the zoo.cfg of server.%" PRId64
            " names%s; after a partition each side may elect a leader; change one member at a time",
            sid, members);
        free(members);
    }
    quorum_config_unref(other);
}

/* ---- detecting a second leader --------------------------------------------------------------- */

static bool follows(const struct leader *l, int64_t sid)
{
    list_for_each (it, &l->handlers) {
        if (list_entry(it, struct handler, all)->sid == sid) {
            return true;
        }
    }
    return false;
}

/* Sends the server sid a notification that pretends that this server is in an election. A server
 * that has a leader replies to such a notification by naming its leader. */
static void ask(const struct zab *z, struct election_port *port, int64_t sid)
{
    const struct vote *v = &z->election.current;
    const struct notification question = {
        .state = STATE_LOOKING,
        .leader = v->leader,
        .zxid = z->history.logged_zxid,
        .election_epoch = v->election_epoch,
        .peer_epoch = v->peer_epoch,
        .version = NOTIFICATION_VERSION,
        .config = slice_of_str(z->ensemble.active->message),
    };
    struct buf bytes = BUF_EMPTY;
    notification_encode(&bytes, &question);
    election_port_send(port, sid, (struct slice){ bytes.data, (int32_t)bytes.len });
    buf_fini(&bytes);
}

void split_brain_probe(struct split_brain_watch *w, const struct zab *z, struct election_port *port)
{
    const struct quorum_config *active = z->ensemble.active;
    second_leader_ask(&w->second);
    for (size_t i = 0; i < active->server_count; i++) {
        int64_t sid = active->servers[i].sid;
        if (quorum_config_is_voter(active, sid) && sid != z->ensemble.self_sid &&
            !follows(&z->leader, sid)) {
            ask(z, port, sid);
        }
    }
}

static void notice_second_leader(struct split_brain_watch *w, const struct zab *z, int64_t sid,
                                 const struct notification *n)
{
    if (z->role != STATE_LEADING || !z->is_serving || n->state == STATE_LOOKING ||
        n->leader == z->ensemble.self_sid || !quorum_config_is_voter(z->ensemble.active, sid)) {
        return;
    }
    if (second_leader_hear(&w->second)) {
        log_error(module,
                  "split brain, there are two leaders: server.%" PRId64 " follows server.%" PRId64
                  " in epoch %" PRId64 ", and this server leads in epoch %" PRId64
                  "; what one side acknowledges will be lost. Compare the sides with `zkserver "
                  "history`, and stop only the side whose writes you can give up. Then give all "
                  "servers the same server.N lines. When the stopped servers rejoin, they keep "
                  "their writes for a week in version-2.replaced-*",
                  sid, n->leader, n->peer_epoch, z->leader.epoch);
    }
}

void split_brain_on_vote(struct split_brain_watch *w, const struct zab *z, int64_t sid,
                         const struct notification *n)
{
    warn_of_other_file(w, z, sid, n);
    notice_second_leader(w, z, sid, n);
}
