/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/step/denial_log.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "client/security.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "fusefs/core/actions.h"
#include "fusefs/core/base/name.h"
#include "fusefs/core/base/st_ino.h"
#include "fusefs/core/core.h"
#include "fusefs/core/step/action.h"
#include "fusefs/options/options.h"

enum { FORGET_AFTER_MS = 3600 * 1000 };

static const char *name_perm(int perm)
{
    if (perm == ZOO_PERM_READ) {
        return "read";
    }
    if (perm == ZOO_PERM_WRITE) {
        return "write";
    }
    if (perm == ZOO_PERM_CREATE) {
        return "create";
    }
    return perm == ZOO_PERM_DELETE ? "delete" : "admin";
}

/* Prints the identities with which the mount logs in, without passwords. For configured credentials
 * of a scheme other than digest or sasl, it prints only the scheme's name, because the whole
 * credential may be secret. */
static void print_logins(const struct core *core, struct buf *out)
{
    const struct auth_list *auths = &core->options->security.auths;
    const char *separator = "";
    bool has_digest = false;
    for (size_t i = 0; i < auths->count; i++) {
        const struct auth *auth = &auths->entry[i];
        if (strcmp(auth->scheme, "sasl") == 0) {
            continue; /* the SASL login is printed below, from core->identity */
        }
        buf_printf(out, "%s%s", separator, auth->scheme);
        const char *colon = strchr(auth->credentials, ':');
        if (colon && strcmp(auth->scheme, "digest") == 0) {
            buf_printf(out, ":%.*s", (int)(colon - auth->credentials), auth->credentials);
            has_digest = true;
        }
        separator = ",";
    }
    if (core->identity.has_login) {
        buf_printf(out, "%ssasl:%s", separator, core->identity.name);
        separator = ",";
    }
    if (core->identity.subject[0]) {
        buf_printf(out, "%sx509:%s", separator, core->identity.subject);
    } else if (!separator[0]) {
        buf_append_str(out, "none");
    }
    if (has_digest) {
        buf_append_str(out, "; check the password too, since a server accepts a wrong one");
    }
}

static void flush(struct core *core)
{
    struct denial_log *log = core->denials;
    if (log->state == DENIAL_LOG_HOLDING) {
        return;
    }
    const char *lines = (const char *)log->held.data;
    for (size_t at = 0; at < log->held.len; at += strlen(lines + at) + 1) {
        action_log(core, LOG_INFO, "access", "%s", lines + at);
    }
    buf_fini(&log->held);
}

void denial_log_note(struct core *core, const char *path, int perm)
{
    struct denial_log *log = core->denials;
    if (log->count == DENIALS_MAX) {
        if (core->now.ms - log->since_ms < FORGET_AFTER_MS) {
            return;
        }
        log->count = 0;
    }
    char *parent = name_parent(path);
    const struct denial denial = { st_ino_walk(0, path), st_ino_walk(0, parent), perm };
    free(parent);
    int sibling_reads = 0;
    for (size_t i = 0; i < log->count; i++) {
        const struct denial *seen = &log->seen[i];
        if (seen->perm == perm && seen->znode == denial.znode) {
            return;
        }
        sibling_reads += perm == ZOO_PERM_READ && seen->perm == perm && seen->dir == denial.dir;
    }
    if (sibling_reads == DENIALS_READS_PER_DIR) {
        return;
    }
    if (log->count == 0) {
        log->since_ms = core->now.ms;
    }
    log->seen[log->count++] = denial;
    buf_printf(&log->held,
               "permission denied by the znode's ACL path=%s permission=%s login=", path,
               name_perm(perm));
    print_logins(core, &log->held);
    if (log->count == DENIALS_MAX) {
        buf_append_str(&log->held, "; further denials are not logged for up to an hour");
    } else if (sibling_reads + 1 == DENIALS_READS_PER_DIR) {
        buf_append_str(&log->held, "; further unreadable znodes of its directory are not logged");
    }
    buf_append(&log->held, "", 1);
    flush(core);
}

/* Logs the permission that a denied operation lacked. For a create or a delete, the server checks
 * the ACL of the parent. */
static void note_step(struct core *core, enum zkc_step_type type, const char *path)
{
    if (type == ZKC_STEP_CHECK || type == ZKC_STEP_SET) {
        denial_log_note(core, path, type == ZKC_STEP_SET ? ZOO_PERM_WRITE : ZOO_PERM_READ);
        return;
    }
    char *parent = name_parent(path);
    denial_log_note(core, parent, type == ZKC_STEP_CREATE ? ZOO_PERM_CREATE : ZOO_PERM_DELETE);
    free(parent);
}

static void note_once(struct core *core, enum denial_notice notice, const char *line)
{
    struct denial_log *log = core->denials;
    if (!(log->notices & notice)) {
        log->notices |= notice;
        buf_append(&log->held, line, strlen(line) + 1);
        flush(core);
    }
}

/* Logs a wrong acl= option or a missing chroot. The daemon cannot detect these mistakes at startup
 * if no server is reachable then. */
static void note_wrong_options(struct core *core, const struct zk_request *request, int rc)
{
    bool creates =
        request->kind == ZK_REQUEST_CREATE || (request->steps && !request->steps[0].ignores_chroot);
    if (rc == ZINVALIDACL && creates && core->options->acl) {
        note_once(core, DENIAL_INVALID_ACL,
                  "cannot create a znode: the servers reject the ACL; check acl=");
    }
    bool is_read = request->kind == ZK_REQUEST_GET || request->kind == ZK_REQUEST_EXISTS;
    if (is_read && strcmp(request->path, "/") == 0) {
        if (rc == ZNONODE) {
            note_once(core, DENIAL_NO_CHROOT,
                      "the mount's chroot does not exist in the ensemble; calls fail until it is "
                      "created");
        } else if (rc == ZOK) {
            core->denials->notices &= ~(unsigned)DENIAL_NO_CHROOT;
        }
    }
}

void denial_log_on_reply(struct core *core, const struct zk_request *request,
                         const struct zkc_result *result)
{
    note_wrong_options(core, request, result->rc);
    if (errno_from_zk(result->rc) == EDQUOT) {
        core->denials->quota_ms = core->now.ms;
    }
    if (result->rc != ZNOAUTH || request->refusal != ZOK || (request->flags & DENIAL_UNLOGGED)) {
        return;
    }
    switch (request->kind) {
    case ZK_REQUEST_SET:
        note_step(core, ZKC_STEP_SET, request->path);
        break;
    case ZK_REQUEST_CREATE:
        note_step(core, ZKC_STEP_CREATE, request->path);
        break;
    case ZK_REQUEST_DELETE:
        note_step(core, ZKC_STEP_DELETE, request->path);
        break;
    case ZK_REQUEST_SET_ACL:
        denial_log_note(core, request->path, ZOO_PERM_ADMIN);
        break;
    case ZK_REQUEST_MULTI:
        for (int i = 0; result->results && i < request->count; i++) {
            if (result->results[i].err == ZNOAUTH && !request->steps[i].ignores_chroot) {
                note_step(core, request->steps[i].type, request->steps[i].path);
            }
        }
        break;
    default:
        denial_log_note(core, request->path, ZOO_PERM_READ);
        break;
    }
}

void denial_log_open(struct core *core)
{
    core->denials->state = DENIAL_LOG_OPEN;
    flush(core);
}

void denial_log_fini(struct denial_log *log)
{
    buf_fini(&log->held);
}
