/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/publish/source.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>

#include "ctl/base/files.h"
#include "ctl/base/mount.h"
#include "ctl/core/history_log.h"
#include "ctl/publish/dir_store.h"
#include "ctl/publish/store.h"

void source_init(struct source *s, const char *operand, const struct place *target,
                 const struct place *history)
{
    struct stat st;
    bool is_input = strcmp(operand, "-") == 0;
    char *input = is_input ? realpath("/dev/stdin", NULL) : NULL;
    s->path = input ? input : files_absolute(is_input ? "/dev/stdin" : operand);
    s->shares_mount = stat(s->path, &st) == 0 && st.st_dev == target->device;
    char *real = history->path ? realpath(s->path, NULL) : NULL;
    char *parent = real ? files_parent(real) : NULL;
    s->is_saved = real && strcmp(parent, history->path) == 0 &&
                  history_log_parse_number(files_base_name(real)) > 0;
    free(parent);
    free(real);
}

void source_fini(struct source *s)
{
    free(s->path);
    dir_value_clear(&s->file);
}

/* A shell passes a here-document in a private file that has no name. */
void source_set_file(struct source *s, const struct stat *st)
{
    bool has_mode = S_ISREG(st->st_mode) && st->st_nlink > 0;
    dir_value_add(&s->file, "", false)->protection = (struct protection){
        .mode = has_mode ? st->st_mode : S_IFREG | 0777, .user = st->st_uid, .group = st->st_gid
    };
}

/* A file without attributes has no znode yet, and reading its ACL would create one. */
int source_read_acls(const struct source *s, struct dir_value *entries)
{
    if (mount_check(s->path) == -EMEDIUMTYPE ||
        (!entries->entries[0].is_directory && listxattr(s->path, NULL, 0) <= 0)) {
        return 0;
    }
    int err = dir_store_read_all_acls(s->path, entries);
    return store_report("read the ACL of", s->path, err == -ESTALE ? -CTL_ECHANGING : err);
}
