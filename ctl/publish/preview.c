/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/publish/preview.h"

#include <errno.h>
#include <unistd.h>

#include "common/words_escape.h"
#include "ctl/base/files.h"
#include "ctl/base/say.h"
#include "ctl/publish/dir_store.h"
#include "ctl/publish/store.h"

static int preview_directory(const struct ctl_options *o, const struct publish *sm,
                             struct directory *d, struct buf *lines)
{
    int err = o->group && d->current.count > 0 ? directory_prepare_restore(d) : 0;
    if (err) {
        return err;
    }
    err = directory_preview(d, &sm->round, &sm->value);
    if (!err) {
        dir_value_list_changes(&d->change.from, &d->change.to, lines);
        directory_warn_of_saved_modes(d);
    }
    directory_end_preview(d);
    return err;
}

static int preview_file(const struct ctl_options *o, const struct publish *sm,
                        const struct place *file, struct buf *lines)
{
    size_t bytes_max = 0;
    bool exists = sm->round.current.exists;
    if (dir_store_read_limit(file->existing, &bytes_max) == 0 &&
        buf_readable(&sm->value.bytes) > bytes_max) {
        return store_report(exists ? "write" : "create", o->path, -EFBIG);
    }
    buf_printf(lines, "%s .\n", exists ? "change" : "create");
    return 0;
}

static int print_lines(const struct buf *lines)
{
    struct buf escaped = BUF_EMPTY;
    words_escape(&escaped, buf_head(lines), buf_readable(lines), WORDS_TERMINAL);
    int err = files_write(STDOUT_FILENO, buf_head(&escaped), buf_readable(&escaped));
    if (err) {
        say("cannot write to standard output: %s", say_reason(err));
    }
    buf_fini(&escaped);
    return err;
}

int preview_change(const struct ctl_options *o, const struct publish *sm, struct history *h,
                   const struct place *file, struct directory *d)
{
    struct buf lines = BUF_EMPTY;
    /* The protection of a history that has yet to be created depends on the mount's acl=. */
    bool can_check = sm->round.current.exists && o->history && access(h->dir, F_OK) == 0;
    int err = can_check ? history_check_protection(h) : 0;
    if (!err) {
        err = d ? preview_directory(o, sm, d, &lines) : preview_file(o, sm, file, &lines);
    }
    if (!err) {
        err = print_lines(&lines);
    } else if (err == -ESTALE) {
        say("another writer has changed %s during the preview", o->path);
    }
    buf_fini(&lines);
    return err ? CTL_EXIT_UNAVAILABLE : 0;
}
