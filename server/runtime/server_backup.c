/* SPDX-License-Identifier: Apache-2.0 */
/* Snapshots that are asked for over HTTP. Loop thread. */
#include "server/runtime/server_parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/runtime/server_control.h"
#include "server/store/version_dir.h"

static bool is_in_charge(const struct server *s, struct vec ids)
{
    const struct data_tree *t = s->peer->tree;
    struct vec acl = data_tree_acl(t, data_tree_find(t, slice_of_str("/")));
    struct wire w;
    wire_init_vec(&w, acl);
    bool may = acl_is_super(ids);
    for (int32_t i = 0; i < acl.count && !may; i++) {
        const uint8_t *at = w.at;
        struct acl entry;
        acl_decode(&w, &entry);
        struct vec alone = { 1, { at, (int32_t)(w.at - at) } };
        may = entry.perms == PERM_ALL && !slice_eq_str(entry.scheme, "world") &&
              acl_permits((struct acl_rules){ 0 }, alone, PERM_ALL, ids);
    }
    return may;
}

/* The ids that he proves; they are in bytes, which was empty. */
static struct vec identify(const struct server *s, const struct admin_credentials *a,
                           struct buf *bytes)
{
    int32_t count = 1;
    if (a->address.ss_family != AF_UNSPEC) {
        struct peer_address address;
        peer_address_of(&a->address, &address);
        auth_put_ip(address.host, bytes);
    } else if (a->subject) {
        put_slice(bytes, slice_of_str("x509"));
        put_slice(bytes, slice_of_str(a->subject));
        if (s->cfg->x509_super_user && strcmp(a->subject, s->cfg->x509_super_user) == 0) {
            put_slice(bytes, slice_of_str("super"));
            put_slice(bytes, slice_of_str(a->subject));
            count++;
        }
    } else {
        return server_identify(s, a->user, a->password, bytes);
    }
    return (struct vec){ count, { bytes->data, (int32_t)bytes->len } };
}

bool server_may_do_all(const struct server *s, const struct admin_credentials *asker)
{
    struct buf bytes = BUF_EMPTY;
    bool may = is_in_charge(s, identify(s, asker, &bytes));
    buf_fini(&bytes);
    return may;
}

static int open_snapshot(const struct server *s, int64_t zxid, struct backup *b)
{
    char *name = version_name_make(VERSION_SNAPSHOT, zxid);
    char *path = fs_join(s->recovered.snapshot_dir, name);
    struct stat st;
    int err = stat(path, &st) < 0 ? -errno : 0;
    if (err == 0) {
        b->fd = open(path, O_RDONLY | O_CLOEXEC);
        err = b->fd < 0 ? -errno : 0;
        b->bytes = (int64_t)st.st_size;
        b->zxid = zxid;
    }
    free(path);
    free(name);
    return err;
}

static void answer(struct server *s, struct question *q, int error)
{
    q->backup->error = error;
    s->counters.snapshot_errors += error != 0 && error != -EACCES;
    worker_push(&s->admin.worker, &q->item);
}

void server_backup_begin(struct server *s, struct question *q)
{
    struct backup *b = q->backup;
    /* Every znode is in it, whatever its ACL says. */
    bool may = server_may_do_all(s, &b->asker);
    if (!may || !s->peer->is_serving) {
        answer(s, q, may ? -EAGAIN : -EACCES);
        return;
    }
    b->zxid = s->peer->tree->last_zxid;
    b->question = q;
    list_push_back(&s->admin.backups, &b->link);
    server_snapshot(s);
}

void server_backup_written(struct server *s, int64_t zxid, int error)
{
    control_port_on_snapshot(s->admin.control, zxid, error);
    list_for_each_safe (it, next, &s->admin.backups) {
        struct backup *b = list_entry(it, struct backup, link);
        if (error == 0 && b->zxid > zxid) {
            continue; /* it was begun before, and the next one is due */
        }
        list_remove(&b->link);
        answer(s, b->question, error == 0 ? open_snapshot(s, zxid, b) : error);
    }
}
