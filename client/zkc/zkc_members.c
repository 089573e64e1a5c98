/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_members.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "common/hosts.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "client/member_list.h"
#include "client/zkc/zkc_call.h"
#include "client/zkc/zkc_discovery.h"

static char *parse(struct zkc *z, const char *text, size_t len)
{
    size_t count;
    struct host *given = hosts_split(z->options->hosts, &count);
    pthread_mutex_lock(&z->lock);
    const struct member_list_rules rules = {
        .port = z->options->security.has_tls ? given[0].port : NULL,
        .is_local = member_list_is_loopback(z->server),
    };
    pthread_mutex_unlock(&z->lock);
    char *list = member_list_parse(text, len, &rules);
    hosts_free(given, count);
    return list;
}

static void ignore_result(void *arg, const struct zkc_result *result)
{
    (void)arg;
    (void)result;
}

/* Rereads the znodes that identify the ensemble (the anchors), because one of them may have been
 * deleted while it had no watch. Each reply updates its anchor as a side effect. */
static void renew_anchors(struct zkc *z)
{
    pthread_mutex_lock(&z->lock);
    const struct zkc_anchors anchors = z->anchors;
    pthread_mutex_unlock(&z->lock);
    for (size_t i = 0; i < anchors.count; i++) {
        zkc_exists(z, anchors.entries[i].path, 0, ignore_result, NULL);
    }
}

/* Handles the reply to the read of /zookeeper/config. A throttled read is repeated. After any other
 * failure, the known members stay in use until the next connection. */
static void on_config(int rc, const char *text, int len, const struct Stat *stat, const void *arg)
{
    struct zkc *z = (struct zkc *)arg;
    struct zkc_members *m = &z->dial.members;
    (void)stat;
    zkc_trial_on_config(z, rc);
    if (!z->options->follows_members) {
        return;
    }
    if (rc != ZOK) {
        log_debug("zkc", "cannot read " ZOO_CONFIG_NODE ": %s", zerror(rc));
        m->is_stale = m->is_stale || rc == ZTHROTTLEDOP;
        return;
    }
    char *list = len > 0 ? parse(z, text, (size_t)len) : parse(z, "", 0);
    if (strcmp(list, m->list ? m->list : "") != 0) {
        log_info("zkc", "members of the ensemble: %s", list[0] ? list : "unknown");
        zkc_discovery_set_members(z->dial.discovery, list);
        /* Resolve the names now. If the current server stops responding later, the search for
         * another server cannot wait for DNS. */
        zkc_discovery_look_up(z->dial.discovery);
        m->is_unreported = true;
    }
    free(m->list);
    m->list = list;
    if (list[0] && !m->is_watched) {
        m->is_watched = m->is_stale = true;
    } else if (list[0]) {
        renew_anchors(z);
    }
}

static void on_config_changed(zhandle_t *zh, int type, int state, const char *path, void *context)
{
    struct zkc *z = context;
    (void)zh;
    (void)state;
    (void)path;
    if (type != ZOO_SESSION_EVENT) {
        z->dial.members.is_stale = true;
    }
}

void zkc_members_on_connected(struct zkc *z)
{
    z->dial.members.is_stale = true;
}

void zkc_members_on_unwatched(struct zkc *z, const char *path)
{
    struct zkc_members *m = &z->dial.members;
    size_t chroot_len = strlen(hosts_chroot(z->options->hosts));
    /* The mount's path omits the chroot, so compare it with only the end of "/zookeeper/config". */
    if (m->is_watched && chroot_len < strlen(ZOO_CONFIG_NODE) &&
        strcmp(path, &ZOO_CONFIG_NODE[chroot_len]) == 0) {
        m->is_stale = true;
    }
}

void zkc_members_refresh(struct zkc *z, zhandle_t *zh)
{
    struct zkc_members *m = &z->dial.members;
    if (m->is_stale) {
        m->is_stale = false;
        zoo_awgetconfig(zh, m->is_watched ? on_config_changed : NULL, z, on_config, z);
    }
}

void zkc_members_report(struct zkc *z)
{
    struct zkc_members *m = &z->dial.members;
    if (!m->list) {
        return;
    }
    struct zkc_learned learned;
    pthread_mutex_lock(&z->lock);
    bool is_due = m->is_unreported || (m->list[0] && z->anchors.count != m->reported_anchors);
    if (is_due) {
        learned = (struct zkc_learned){ m->list, z->anchors };
    }
    pthread_mutex_unlock(&z->lock);
    if (is_due) {
        m->is_unreported = false;
        m->reported_anchors = learned.anchors.count;
        z->callbacks.on_learned(z->callbacks.owner, &learned);
    }
}

void zkc_resume_learned(struct zkc *z, const struct zkc_learned *learned)
{
    if (z->options->follows_members && learned->members && learned->members[0]) {
        z->anchors = learned->anchors;
        z->dial.members.list = xstrdup(learned->members);
        zkc_discovery_set_members(z->dial.discovery, learned->members);
    }
}

void zkc_members_fini(struct zkc_members *m)
{
    free(m->list);
}
