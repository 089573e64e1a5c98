/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_ADMIN_ADMIN_INTERNAL_H
#define SERVER_RUNTIME_ADMIN_ADMIN_INTERNAL_H

/* What the files of this directory provide to admin.c and to each other. A function that begins a request owns q until it passes q
 * to the admin thread for the reply. */
#include "server/runtime/admin/admin.h"

/* ---- access.c ---- */

/* The digest ids of these credentials; none if user is NULL. They point into bytes, which must be empty. */
struct vec admin_identify(const struct admin *admin, const char *user, const char *password,
                          struct buf *bytes);
/* Whether admin.editors lists one of the ids. */
bool admin_is_editor(const struct admin *admin, struct vec ids);
/* Checks the password against admin.editors, the super user and the ACL, which may be VEC_NULL. */
enum login_state admin_check_login(const struct admin *admin, struct vec ids, struct vec acl);
/* True for the super user, and for an id with all permissions in the root's ACL. world:anyone does not count. */
bool admin_has_full_access(const struct admin *admin, const struct admin_credentials *asker);

/* ---- audit_log.c; the admin thread must be running ---- */

void audit_log_start(struct admin *admin);
void audit_log_stop(struct admin *admin);

/* ---- http_listeners.c ---- */

/* 0, with a warning for a port that cannot listen; -EINVAL after logging an error if a port's TLS settings are unusable. */
int admin_http_start(struct admin *admin);
void admin_http_stop(struct admin *admin);

/* ---- metrics.c ---- */

/* The view's strings are borrowed. */
void admin_collect_metrics(struct admin *admin, struct server_view *view);

/* ---- lists.c ---- */

/* Call admin_lists_step once per iteration until it returns false; q then has its lists. */
void admin_lists_begin(struct admin *admin, struct list_copy *g, struct question *q);
bool admin_lists_step(const struct admin *admin, struct list_copy *g);

/* ---- znode_read.c, znode_write.c ---- */

/* True: it has used up this loop iteration; call it again in a later one. */
bool admin_read_znode(const struct admin *admin, struct znode_view *v);
void admin_write_begin(struct admin *admin, struct question *q);
/* Replies to the writes in progress without waiting for their outcome. */
void admin_write_stop(struct admin *admin);

/* ---- backup.c, online_restore.c, shed.c ---- */

void admin_backup_begin(struct admin *admin, struct question *q);
void admin_backup_on_snapshot(struct admin *admin, int64_t zxid, int error);
void admin_restore_begin(struct admin *admin, struct question *q);
void admin_shed(struct admin *admin, struct question *q);

#endif
