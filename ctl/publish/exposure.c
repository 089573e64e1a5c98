/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/publish/exposure.h"

#include <errno.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/shell_quote.h"
#include "common/xalloc.h"
#include "ctl/base/mount.h"
#include "ctl/base/say.h"
#include "ctl/core/dir_update.h"
#include "ctl/publish/dir_store.h"
#include "ctl/publish/file_access.h"
#include "ctl/publish/store.h"

enum { CAUSES_MAX = 3 };

static const struct readers everybody = { .kind = READERS_ALL };

enum leak { LEAK_BY_MODE, LEAK_BY_OPEN_ACL, LEAK_BY_OTHER_ACL, LEAK_BY_UNSTORED_MODE };

struct finding {
    enum leak leak;
    const struct dir_entry *cause; /* the entry of the source that keeps those readers out */
};

struct check {
    const struct ctl_options *o;
    const struct source *source;
    const struct dir_value *entries; /* those of the source */
    const struct place *place;
    struct dir_value probes; /* the results of probe(), named by their directory and mode */
    struct finding printed[CAUSES_MAX];
    size_t printed_count, unprinted_count;
};

/* ---- the source ------------------------------------------------------------------------------ */

/* Returns the users whom --mode admits. */
static struct readers find_given_limit(const struct check *c)
{
    struct readers limit = everybody;
    const struct protection given = { .mode = (mode_t)c->o->access.mode,
                                      .group = READERS_SEVERAL_GROUPS };
    if (c->o->access.mode >= 0) {
        protection_narrow_readers(&limit, &given);
    }
    return limit;
}

/* Returns the users whom this one entry of the source admits. If nobody has chosen its group, as
 * under the umask 027, its mode says only that the value is for some group. */
static struct readers find_limit(const struct check *c, const struct dir_entry *e)
{
    struct readers limit = everybody;
    const struct readers given = find_given_limit(c);
    if (c->o->access.mode < 0 || e->path[0]) {
        protection_narrow_readers(&limit, &e->protection);
    }
    if (limit.kind == READERS_GROUP) {
        const struct passwd *owner = getpwuid(e->protection.user);
        if (limit.group == (owner ? owner->pw_gid : getegid())) {
            limit.group = READERS_SEVERAL_GROUPS;
        }
    }
    return protection_has_more_readers(limit, given) ? given : limit;
}

/* Returns the file `e` or its nearest directory whose mode keeps some of `users` out, or NULL. */
static const struct dir_entry *find_stricter(const struct check *c, const struct dir_entry *e,
                                             struct readers users)
{
    while (e && !protection_has_more_readers(users, find_limit(c, e))) {
        e = dir_value_find_parent(c->entries, e);
    }
    return e;
}

static bool has_private_acl(const struct dir_entry *e)
{
    return e->protection.acl && !protection_is_public(&e->protection);
}

static bool is_private(const struct check *c, const struct dir_entry *e)
{
    return has_private_acl(e) || find_stricter(c, e, everybody);
}

/* ---- the refusal ----------------------------------------------------------------------------- */

static char *quote_below(const char *top, const struct dir_entry *e)
{
    char *path = xasprintf("%s%s", top, e->path);
    char *quoted = shell_quote(path);
    free(path);
    return quoted;
}

static void advise_on_mode(struct readers limit, bool is_regrouped, const char *to, bool exists)
{
    if (exists && limit.kind == READERS_GROUP && limit.group != READERS_SEVERAL_GROUPS) {
        say("  to keep it secret, first run `chgrp %u %s && chmod o= %s`", (unsigned)limit.group,
            to, to);
    } else if (exists) {
        say("  to keep it secret, first run `chmod %s= %s`",
            limit.kind == READERS_NONE ? "go" : "o", to);
    } else if (is_regrouped) {
        say("  to keep it secret, publish a copy in which you have run `chmod g-rwx` on it, and "
            "then run `chgrp %u %s && chmod g+rX %s`",
            (unsigned)limit.group, to, to);
    } else {
        say("  to keep it secret, use a mount that stores this mode; after an upgrade, reload "
            "the mount");
    }
}

static void advise_on_acl(const struct dir_entry *e, const char *from, const char *to, bool exists)
{
    if (has_private_acl(e)) {
        say("  to keep it secret, first %srun `setfattr -n user.zk.acl -v \"$(getfattr "
            "--absolute-names --only-values -n user.zk.acl %s)\" %s` on a mount that "
            "this ACL admits",
            exists ? "" : "create an empty file there, and ", from, to);
    } else if (exists) {
        say("  to keep it secret, first give it a private ACL, as with `setfattr -n user.zk.acl -v "
            "auth::cdrwa %s` on a mount with a login",
            to);
    } else {
        say("  to keep it secret, give the mount a login and `acl=auth::cdrwa`");
    }
    say("  to accept the wider ACL, pass --expose");
}

/* No remedy for a directory reaches below it, because it may also hold a key. */
static void advise_on_source(const struct dir_entry *cause, const char *from)
{
    if (cause->is_directory) {
        say("  if each secret in that directory has a private mode of its own, run `chmod a+rx %s`",
            from);
    } else {
        say("  if it is no secret, run `chmod a+r %s`%s", from,
            cause->path[0] ? "" : ", or pass --mode 644");
    }
}

static void explain(const struct check *c, struct finding f, const struct dir_entry *e,
                    struct readers users)
{
    static const char *const readers[] = { [LEAK_BY_MODE] = "other users",
                                           [LEAK_BY_OPEN_ACL] = "every ZooKeeper client",
                                           [LEAK_BY_OTHER_ACL] = "other logins",
                                           [LEAK_BY_UNSTORED_MODE] = "users of other hosts" };
    const struct dir_entry *target = f.leak == LEAK_BY_MODE ? f.cause : e;
    struct readers limit = find_limit(c, f.cause);
    char *from = quote_below(c->source->path, f.cause);
    char *to = quote_below(c->o->path, target);
    char *real = xasprintf("%s%s", c->place->path, target->path);
    char *refusal = xasprintf("refused: %s could read %s%s", readers[f.leak], c->o->path, e->path);
    unsigned mode = f.cause->protection.mode & 0777;
    if (f.leak == LEAK_BY_UNSTORED_MODE) {
        say("%s, because only this mount's umask= hides it", refusal);
    } else if (f.leak != LEAK_BY_MODE && has_private_acl(e)) {
        say("%s, but the ACL of %s keeps them out", refusal, from);
    } else if (protection_has_more_readers(f.leak == LEAK_BY_MODE ? users : everybody,
                                           find_given_limit(c))) {
        say("%s, in spite of --mode %03o", refusal, (unsigned)c->o->access.mode);
    } else if (limit.kind == READERS_GROUP && limit.group != READERS_SEVERAL_GROUPS) {
        say("%s, but %s has the mode %03o and the group %u", refusal, from, mode,
            (unsigned)limit.group);
    } else {
        say("%s, but %s has the mode %03o", refusal, from, mode);
        advise_on_source(f.cause, from);
    }
    bool exists = access(real, F_OK) == 0;
    if (f.leak == LEAK_BY_MODE && !exists && c->o->access.mode >= 0 &&
        protection_has_more_readers(find_given_limit(c), limit)) {
        say("  to keep it secret, leave out --mode");
    } else if (f.leak == LEAK_BY_MODE) {
        advise_on_mode(limit, users.kind == limit.kind, to, exists);
    } else if (f.leak == LEAK_BY_UNSTORED_MODE) {
        say("  to keep it secret, publish through a mount whose umask= lets a group read, as 027 "
            "does");
        say("  if all hosts mount with this umask=, pass --expose");
    } else {
        advise_on_acl(e, from, to, exists);
    }
    free(refusal);
    free(real);
    free(to);
    free(from);
}

static void refuse(struct check *c, struct finding f, const struct dir_entry *e,
                   struct readers users)
{
    for (size_t i = 0; i < c->printed_count; i++) {
        if (c->printed[i].leak == f.leak && c->printed[i].cause == f.cause) {
            return;
        }
    }
    if (c->printed_count == CAUSES_MAX) {
        c->unprinted_count++;
    } else {
        c->printed[c->printed_count++] = f;
        explain(c, f, e, users);
    }
}

static int finish(struct check *c, int err, bool *is_safe)
{
    if (c->unprinted_count > 0) {
        say("refused for %zu more such reasons; if the source holds no secret at all, run `chmod "
            "-R a+rX` on it",
            c->unprinted_count);
    }
    *is_safe = *is_safe && c->printed_count == 0;
    dir_value_clear(&c->probes);
    return err;
}

/* ---- the target ------------------------------------------------------------------------------ */

/* Compares the file `e` of the source with a target that admits these users and has this ACL.
 * Logins are compared only within one mount, because a copy between two applications or ensembles
 * is meant to get other logins. `is_unstored` says that the target looks private only because all
 * files of this mount do. */
static void compare(struct check *c, const struct dir_entry *e, struct readers users,
                    const char *acl, bool is_unstored)
{
    const struct protection target = { .acl = (char *)acl };
    const struct dir_entry *cause = find_stricter(c, e, users);
    if (cause) {
        refuse(c, (struct finding){ LEAK_BY_MODE, cause }, e, users);
    }
    if (c->o->exposes) {
        return;
    }
    cause = is_unstored ? find_stricter(c, e, everybody) : NULL;
    if (cause) {
        refuse(c, (struct finding){ LEAK_BY_UNSTORED_MODE, cause }, e, users);
    }
    if (protection_is_public(&target)) {
        bool is_open_already = e->protection.acl && c->o->access.mode < 0;
        cause = has_private_acl(e) ? e : is_open_already ? NULL : find_stricter(c, e, everybody);
        if (cause) {
            refuse(c, (struct finding){ LEAK_BY_OPEN_ACL, cause }, e, users);
        }
    } else if (c->source->shares_mount && has_private_acl(e) &&
               !protection_is_masked(&e->protection) &&
               !protection_acl_is_within(&target, &e->protection)) {
        refuse(c, (struct finding){ LEAK_BY_OTHER_ACL, e }, e, users);
    }
}

static void compare_existing(struct check *c, const struct dir_entry *e, const char *path,
                             const struct protection *found)
{
    int64_t has_mode = 1;
    if (!(found->mode & 0044)) {
        (void)mount_read_number(path, "hasMode", &has_mode);
    }
    compare(c, e, file_access_find_readers(path, c->place->device), found->acl, !has_mode);
}

/* Returns the permissions that a new file with this mode gets in `dir`, or NULL after an error. */
static const struct protection *probe(struct check *c, const char *dir, mode_t mode, int *err)
{
    struct dir_entry like = { .path = xasprintf("%o %s", (unsigned)mode, dir) };
    if (!dir_value_find(&c->probes, &like)) {
        struct protection *shown = &dir_value_add(&c->probes, like.path, false)->protection;
        *err = store_report("create a file in", dir, store_probe(dir, mode, shown));
        dir_value_sort(&c->probes);
    }
    const struct dir_entry *found = dir_value_find(&c->probes, &like);
    free(like.path);
    return *err ? NULL : &found->protection;
}

/* Checks the new file `e`, which is created in or below the existing directory `dir`. `planned` has
 * the permissions that were chosen for it, and for the new directories above it. Each of those
 * directories is probed as a file that the same users may read. */
static int check_new(struct check *c, const struct dir_entry *e, const char *dir,
                     const struct dir_value *planned, const struct dir_entry *existing)
{
    struct readers users = file_access_find_readers(dir, c->place->device);
    char *acl = NULL;
    int err = 0;
    for (const struct dir_entry *at = dir_value_find(planned, e); at != existing && !err;
         at = dir_value_find_parent(planned, at)) {
        const struct protection *wanted = &at->protection;
        mode_t readable = (at->is_directory ? wanted->mode << 2 : wanted->mode) & 0044;
        const struct protection *shown = probe(c, dir, readable | S_IRUSR | S_IWUSR, &err);
        if (shown) {
            /* A mode that is an entry of the ACL is stored by every mount. */
            bool is_as_wanted = wanted->has_metadata || (wanted->user != DIR_UPDATE_NO_USER &&
                                                         (shown->mode & 0044) == readable);
            protection_narrow_readers(&users, is_as_wanted ? wanted : shown);
            acl = acl ? acl : wanted->acl && !protection_is_open(wanted) ? wanted->acl : shown->acl;
        }
    }
    bool is_unstored = false;
    if (!err && users.kind == READERS_NONE && !c->place->stores_modes &&
        !dir_value_find(planned, e)->protection.has_metadata) {
        const struct protection *widest = probe(c, dir, 0644, &err);
        is_unstored = widest && !(widest->mode & 0044);
    }
    if (!err) {
        compare(c, e, users, acl, is_unstored);
    }
    return err;
}

int exposure_check_file(const struct ctl_options *o, const struct source *s,
                        const struct place *file, const struct protection *created, bool *is_safe)
{
    struct check c = { .o = o, .source = s, .entries = &s->file, .place = file };
    const struct dir_entry *e = s->file.entries;
    int err = 0;
    if (is_private(&c, e) && created) {
        struct dir_entry planned = { .path = e->path, .protection = *created };
        err = check_new(&c, e, file->existing, &(struct dir_value){ &planned, 1 }, NULL);
    } else if (is_private(&c, e)) {
        struct protection found;
        err = file_access_read(file->path, &found);
        if (!err) {
            compare_existing(&c, e, file->path, &found);
        }
        err = store_report("read the ACL of", file->path, err == -ENOENT ? -ESTALE : err);
        free(found.acl);
    }
    return finish(&c, err, is_safe);
}

static int check_entry(struct check *c, const struct dir_change *change, const struct dir_entry *e)
{
    const struct dir_entry *existing = dir_value_find(&change->to, e);
    while (existing && !dir_value_find(&change->from, existing)) {
        existing = dir_value_find_parent(&change->to, existing);
    }
    char *path =
        existing ? xasprintf("%s%s", c->place->path, existing->path) : xstrdup(c->place->existing);
    const struct dir_entry *old = dir_value_find(&change->from, e);
    int err = 0;
    if (old) {
        compare_existing(c, e, path, &old->protection);
    } else {
        err = check_new(c, e, path, &change->to, existing);
    }
    free(path);
    return err;
}

int exposure_check_directory(const struct ctl_options *o, const struct source *s,
                             struct directory *d, const struct publish *sm, bool *is_safe)
{
    struct check c = { .o = o, .source = s, .entries = &d->source, .place = d->place };
    const struct dir_entry **secrets = xcalloc(d->source.count, sizeof(struct dir_entry *));
    struct dir_entry **replaced = xcalloc(d->source.count, sizeof(struct dir_entry *));
    size_t count = 0;
    size_t replaced_count = 0;
    for (size_t i = 0; i < d->source.count; i++) {
        const struct dir_entry *e = &d->source.entries[i];
        struct dir_entry *old = dir_value_find(&d->current, e);
        if (!e->is_directory && !(old && dir_entry_has_same_bytes(old, e)) && is_private(&c, e)) {
            secrets[count++] = e;
            replaced[replaced_count] = old;
            replaced_count += old != NULL;
        }
    }
    int err = dir_store_read_acls(d->place->path, replaced, replaced_count);
    err = store_report("read the ACLs in", d->place->path, err);
    if (!err && count > 0) {
        err = directory_preview(d, &sm->round, &sm->value);
        for (size_t i = 0; i < count && !err; i++) {
            err = check_entry(&c, &d->change, secrets[i]);
        }
        directory_end_preview(d);
    }
    free(replaced);
    free(secrets);
    return finish(&c, err, is_safe);
}
