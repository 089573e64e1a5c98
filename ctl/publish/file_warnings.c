/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/publish/file_warnings.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "ctl/base/files.h"
#include "ctl/core/dir_update.h"
#include "ctl/publish/file_access.h"
#include "ctl/publish/forecast.h"

/* Reads the mode and group of the source, and returns false if they say nothing about the value.
 * That is the case for a pipe or a terminal, and for the private file without a name in which a
 * shell passes a here-document. */
static bool read_source(const struct ctl_options *o, struct protection *out)
{
    struct stat st;
    const char *name = o->operands[0];
    int result = strcmp(name, "-") == 0 ? fstat(STDIN_FILENO, &st) : stat(name, &st);
    if (result != 0 || !S_ISREG(st.st_mode) || st.st_nlink == 0) {
        return false;
    }
    *out = (struct protection){ .mode = st.st_mode, .group = st.st_gid };
    return true;
}

/* Returns true if the source is on a mount, and its ACL keeps some clients from reading it. Callers
 * do not compare that ACL with the new file's, because a copy between two applications or ensembles
 * is meant to get other logins. listxattr comes first because it finds no attributes on a source
 * that has no znode yet, whereas reading the ACL would create the znode. */
static bool has_private_acl(const struct ctl_options *o)
{
    if (strcmp(o->operands[0], "-") == 0) {
        return false;
    }
    char *source = files_absolute(o->operands[0]);
    bool is_private =
        listxattr(source, NULL, 0) > 0 && file_access_read_reach(source) == ACL_REACH_PRIVATE;
    free(source);
    return is_private;
}

static void warn_of_acl(const struct place *file, struct warnings *w)
{
    if (has_private_acl(w->o) && file_access_read_reach(file->path) == ACL_REACH_PUBLIC) {
        warnings_say(w,
                     "every ZooKeeper client can read the new file %s, although its source has a "
                     "private ACL; to protect a secret, give the file the same ACL",
                     w->o->path);
    }
}

/* Refuses a source with a private ACL if every client might be able to read the new file. A file
 * that was deleted gets its saved ACL from `before`, unless that ACL gives every client all
 * permissions. */
static void refuse_public_acl(const struct place *file, struct warnings *w,
                              const struct protection *before)
{
    if (!has_private_acl(w->o)) {
        return;
    }
    bool may_be_public;
    if (before && !protection_is_open(before)) {
        may_be_public = protection_is_public(before);
    } else {
        may_be_public = !forecast_has_private_acl(file);
    }
    if (may_be_public) {
        warnings_say(w,
                     "the source has a private ACL, but every ZooKeeper client might be able to "
                     "read the new file %s; to protect a secret, first create an empty file with "
                     "the same ACL",
                     w->o->path);
    }
}

/* Warns if more users can read the new file than its source. `mode` is the new file's mode, and
 * `readers` are the users who can read that file. There is no warning if --mode was given. */
static void warn_of_mode(struct warnings *w, mode_t mode, struct readers readers)
{
    const struct ctl_options *o = w->o;
    struct protection source;
    struct readers before = { .kind = READERS_ALL };
    if (o->access.mode >= 0 || !read_source(o, &source)) {
        return;
    }
    protection_narrow_readers(&before, &source);
    if (!protection_has_more_readers(readers, before)) {
        return;
    }
    const char *verb = w->use == WARNINGS_AFTER_CHANGE ? "has" : "would have";
    if (readers.kind == before.kind) {
        /* chgrp cannot mend a file that the refusal has kept from being created. */
        const char *remedy = w->use == WARNINGS_REFUSAL
                                 ? "give --mode 600, and then use chgrp and `chmod g+r`"
                                 : "use chgrp";
        warnings_say(w,
                     "the new file %s %s readers in group %u, although its source has group %u; to "
                     "protect a secret, %s on a mount with -o posix",
                     o->path, verb, (unsigned)readers.group, (unsigned)before.group, remedy);
    } else {
        const char *advice = "";
        if (w->use == WARNINGS_REFUSAL) {
            advice = "; if the content is meant to be public, run `chmod a+r` on the source";
        }
        warnings_say(w,
                     "the new file %s %s mode %03o, although its source has mode %03o; to keep a "
                     "new file private, give --mode on a mount with -o posix%s",
                     o->path, verb, (unsigned)(mode & 0777), (unsigned)(source.mode & 0777),
                     advice);
    }
}

void file_warnings_print(const struct place *file, struct warnings *w)
{
    struct stat st;
    if (stat(file->path, &st) == 0 && st.st_dev == file->device) {
        warn_of_mode(w, st.st_mode, file_access_find_readers(file->path, file->device));
    }
    warn_of_acl(file, w);
}

void file_warnings_preview(const struct place *file, struct warnings *w,
                           const struct protection *before)
{
    struct forecast f;
    struct protection shown = { .mode = forecast_apply_umask(0666), .user = DIR_UPDATE_NO_USER };
    if (before) {
        shown = *before;
    }
    shown.mode = S_IFREG | (shown.mode & 0777);
    if (forecast_init(&f, file) == 0) {
        forecast_new_entry(&f, &f.parent, &shown);
        protection_narrow_readers(&f.above, &shown);
        warn_of_mode(w, shown.mode, f.above);
    }
    if (w->use == WARNINGS_REFUSAL) {
        refuse_public_acl(file, w, before);
    }
}
