/* SPDX-License-Identifier: Apache-2.0 */
#include "client/login_files.h"

#include <stdlib.h>
#include <string.h>

#include "common/xalloc.h"
#include "client/security.h"

enum { FILES = 2 };

static struct stat look_at(const char *path)
{
    struct stat st;
    if (!path || stat(path, &st) != 0) {
        memset(&st, 0, sizeof(st));
    }
    return st;
}

static bool is_same(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
           a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

void login_files_begin(struct login_files *f, const char *auth_file, const struct security *s)
{
    *f = (struct login_files){ .paths = { auth_file, s->jaas } };
    for (int i = 0; i < FILES; i++) {
        f->read[i] = look_at(f->paths[i]);
    }
}

static bool have_changed(struct login_files *f)
{
    bool have = false;
    for (int i = 0; i < FILES; i++) {
        struct stat now = look_at(f->paths[i]);
        have = have || !is_same(&now, &f->read[i]);
        f->read[i] = now;
    }
    return have;
}

/* Reads the credential files into s. Fails if the files no longer contain a SASL login. A file may
 * be half written, and a session that has a login must never continue without one. */
static bool read_all(struct login_files *f, struct security *s, char **error)
{
    if (f->paths[0] && auth_file_read(f->paths[0], &s->auths, error) != 0) {
        return false;
    }
    if (security_read_jaas(s, error) != 0) {
        return false;
    }
    const char *fault =
        security_has_login(s) ? security_check_login(s) : "there is no login of the scheme sasl";
    if (fault) {
        *error = xasprintf("%s: %s", f->paths[0] ? f->paths[0] : f->paths[1], fault);
    }
    return !fault;
}

bool login_files_reload(struct login_files *f, struct security *s, char **error)
{
    if (!security_has_login(s)) {
        return false;
    }
    bool is_retry = !have_changed(f);
    if (is_retry && !f->has_failed) {
        return false;
    }
    struct security now;
    security_copy(&now, s);
    auth_list_fini(&now.auths);
    bool ok = read_all(f, &now, error);
    if (ok) {
        struct security old = *s;
        *s = now;
        now = old;
    } else if (is_retry) {
        free(*error);
        *error = NULL;
    }
    f->has_failed = !ok;
    security_fini(&now);
    return ok;
}
