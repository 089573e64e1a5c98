/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_RUNTIME_ADMIN_ADMIN_INTERNAL_H
#define SERVER_RUNTIME_ADMIN_ADMIN_INTERNAL_H

/* Declares the functions that the files of this directory provide to admin.c and to each other. A
 * function that starts work on an admin request q takes ownership of q. It later passes q to the
 * admin thread, which formats the reply. */
#include "server/runtime/admin/admin.h"

/* ---- access.c ---- */

/* Returns the digest ids for the user and password, or no ids if user is NULL. The ids point into
 * the buffer bytes, which must be empty on entry. */
struct vec admin_identify(const struct admin *admin, const char *user, const char *password,
                          struct buf *bytes);
/* Returns true if the setting admin.editors lists one of the ids. */
bool admin_is_editor(const struct admin *admin, struct vec ids);
/* Checks the password digest in ids against admin.editors, the super user's digest and the entries
 * of acl. acl may be VEC_NULL. */
enum login_state admin_check_login(const struct admin *admin, struct vec ids, struct vec acl);
/* Returns true if the credentials belong to the super user, or to an id that has all permissions in
 * the root's ACL. An entry for world:anyone does not count. */
bool admin_has_full_access(const struct admin *admin, const struct admin_credentials *asker);

/* ---- audit_log.c; the admin thread must be running ---- */

void audit_log_start(struct admin *admin);
void audit_log_stop(struct admin *admin);

/* ---- http_listeners.c ---- */

/* Opens the admin and metrics ports. Returns -EINVAL after logging an error if a port's TLS
 * settings are unusable. Otherwise returns 0, and only logs a warning if it cannot listen on a
 * port. */
int admin_http_start(struct admin *admin);
void admin_http_stop(struct admin *admin);

/* ---- metrics.c ---- */

/* Fills view with the server's current metrics. The strings in view are borrowed. */
void admin_collect_metrics(struct admin *admin, struct server_view *view);

/* ---- lists.c ---- */

/* Begins to copy the lists that the request q needs. Call admin_lists_step once per loop iteration
 * until it returns false, at which point the lists in q are complete. */
void admin_lists_begin(struct admin *admin, struct list_copy *g, struct question *q);
bool admin_lists_step(const struct admin *admin, struct list_copy *g);

/* ---- znode_read.c, znode_write.c ---- */

/* Returns true if the client port would admit a client that has only these ids. */
bool admin_admits(const struct admin *admin, struct vec ids);
/* Returns true if such a client may list each existing directory above the path. */
bool admin_may_list(const struct admin *admin, struct vec ids, struct slice path);
/* Reads the znode at v->path, and stores the result in v. Returns true if the function has done
 * enough work for one iteration of the event loop. The caller must then call it again in a later
 * iteration. */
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
