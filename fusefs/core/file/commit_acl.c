/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/commit_acl.h"

#include <errno.h>
#include <stdlib.h>

#include "client/base/acl_metadata.h"
#include "common/log.h"
#include "common/proto/acl_reader.h"
#include "common/xalloc.h"
#include "client/base/acl_text.h"
#include "client/base/ensemble.h"
#include "client/base/errno_map.h"
#include "fusefs/core/core.h"
#include "fusefs/core/file/access.h"
#include "fusefs/core/file/zk_write.h"
#include "fusefs/core/read/fetch.h"
#include "fusefs/core/read/perms.h"
#include "fusefs/core/step/action.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/step/zk_request.h"
#include "fusefs/core/tree/cache.h"
#include "fusefs/core/tree/inode.h"

struct acl_write {
    struct core *core;
    struct inode *inode; /* the caller holds it */
    char *path;          /* owned */
    struct ACL_vector acl;
    commit_acl_edit_fn edit; /* NULL: acl is given */
    bool keeps_metadata;
    int32_t aversion; /* of the ACL that is replaced */
    bool announces;
    struct zk_write write;
    struct request *requester;
    void (*done)(void *arg, int err);
    void *arg;
};

int commit_acl_parse(struct core *core, const char *path, const char *text, size_t len,
                     struct ACL_vector *out)
{
    int line;
    const char *fault = acl_find_fault(text, len, &line);
    if (fault) {
        action_log(core, LOG_WARN, "acl", "cannot set the ACL path=%s line=%d: %s", path, line,
                   fault);
    }
    return fault ? EINVAL : -acl_parse(text, len, out);
}

int commit_acl_refuse_masked(struct core *core, const char *path)
{
    action_log(core, LOG_WARN, "acl",
               "cannot set a masked ACL path=%s: no password matches digest:USER:x; copy from a "
               "mount that has the admin permission",
               path);
    return EINVAL;
}

static void acl_write_end(struct acl_write *w, int err)
{
    w->done(w->arg, err);
    acl_free(&w->acl);
    free(w->path);
    free(w);
}

static void on_known(void *arg, int rc)
{
    (void)rc; /* the ACL is set; what cannot be read now is read at the next look */
    acl_write_end(arg, 0);
}

static void on_acl_read(void *arg, const struct zkc_result *result);

static void read_acl(void *arg)
{
    struct acl_write *w = arg;
    zk_request_get_acl(w->core, w->path, 0, on_acl_read, w);
}

static void on_acl_set(void *arg, const struct zk_write_outcome *outcome)
{
    struct acl_write *w = arg;
    if (outcome->rc != ZOK) {
        acl_write_end(w, errno_from_zk(outcome->rc));
        return;
    }
    if (!w->announces && !(w->requester && w->requester->is_given_up)) {
        cache_acl_was_set(&w->core->cache, w->inode, w->aversion);
    }
    fetch_node(w->core, w->inode, on_known, w); /* no watch tells of a new ACL */
}

static const struct zk_write_ops set_acl_ops = { .read_back = read_acl, .done = on_acl_set };

/* Returns 0 or an errno. */
static int prepare_acl(struct acl_write *w, const struct zkc_result *now)
{
    if (w->edit) {
        return w->edit(w->arg, now, &w->acl);
    }
    if (acl_has_same_grants(&w->acl, NULL)) {
        return EINVAL; /* it has nothing but metadata */
    }
    return w->keeps_metadata ? -acl_combine(&w->acl, now->acl, &w->acl) : 0;
}

/* The kernel has checked the owner for a chmod or chown. Its ACL is masked only if the mount lacks the admin permission. */
static void send_acl(struct acl_write *w, const struct zkc_result *now)
{
    int err = 0;
    if (w->requester && !w->edit) {
        err = access_check_owner(w->requester, acl_metadata(now->acl));
    }
    if (!err && perms_are_masked(&w->acl)) {
        err = w->edit ? EACCES : commit_acl_refuse_masked(w->core, w->path);
    }
    if (err) {
        acl_write_end(w, err);
        return;
    }
    w->aversion = now->stat->aversion;
    zk_request_set_acl(w->core, w->path, &w->acl, w->aversion, w->requester, zk_write_on_reply,
                       &w->write);
}

static void on_acl_read(void *arg, const struct zkc_result *result)
{
    struct acl_write *w = arg;
    int err = 0;
    fetch_learn_acl(w->core, w->inode, result);
    if (result->rc != ZOK && result->rc != ZNONODE) {
        acl_write_end(w, errno_from_zk(in_doubt_failure(&w->write.change, result->rc)));
    } else if (result->rc != ZOK || !result->acl || !result->stat) {
        acl_write_end(w, errno_of_inode(result->rc));
    } else if ((err = prepare_acl(w, result)) != 0) {
        acl_write_end(w, err);
    } else if (acl_has_same_grants(result->acl, &w->acl) &&
               acl_has_same_metadata(result->acl, &w->acl)) {
        fetch_node(w->core, w->inode, on_known, w);
    } else {
        send_acl(w, result);
    }
}

static struct acl_write *acl_write_start(struct core *core, struct inode *inode,
                                         struct request *requester,
                                         void (*done)(void *arg, int err), void *arg)
{
    struct acl_write *w = xmalloc(sizeof(*w));
    *w = (struct acl_write){
        .core = core,
        .inode = inode,
        .path = xstrdup(inode->path),
        .write = { .ops = &set_acl_ops, .arg = w, .change.kind = IN_DOUBT_AFTER_READ },
        .requester = requester,
        .done = done,
        .arg = arg
    };
    read_acl(w);
    return w;
}

void commit_acl(struct core *core, struct inode *inode, struct ACL_vector *take_acl, bool announces,
                struct request *requester, void (*done)(void *arg, int err), void *arg)
{
    struct acl_write *w = acl_write_start(core, inode, requester, done, arg);
    w->acl = acl_take(take_acl);
    w->announces = announces;
    w->keeps_metadata = core->options->posix || acl_metadata(&w->acl).state == METADATA_NONE;
}

void commit_acl_edit(struct core *core, struct inode *inode, commit_acl_edit_fn edit,
                     struct request *requester, void (*done)(void *arg, int err), void *arg)
{
    acl_write_start(core, inode, requester, done, arg)->edit = edit;
}
