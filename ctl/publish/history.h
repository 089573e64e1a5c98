/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CTL_PUBLISH_HISTORY_H
#define CTL_PUBLISH_HISTORY_H

/*
 * The directory of a history: its log, and a copy of each recent value. docs/dev/history.md has the format.
 * The caller holds the directory's lock from history_load to the last history_save. Both print the cause of a failure, except
 * for -ESTALE, after which the caller loads again.
 */
#include "ctl/core/protection.h"
#include "ctl/core/publish_sm.h"
#include "ctl/publish/directory.h"
#include "ctl/publish/place.h"

/* All zero is good for history_dir_fini. */
struct history {
    const char *dir;              /* of the caller's place */
    const struct place *file;     /* the caller's */
    char *log;                    /* its path */
    char *file_name;              /* as the log names the file */
    int lock;                     /* the caller's descriptor */
    struct file_value text;       /* of the stored log */
    struct protection protection; /* of the file, as last read */
    /* The caller sets this member if the values are directories. */
    const struct directory *directory;
};

void history_dir_init(struct history *h, const struct place *dir, const struct place *file);
void history_dir_fini(struct history *h);

/* Reads the log and the recent copies into the round. Returns -EINVAL if the directory is not a history of this file. */
int history_load(struct history *h, int lock, struct publish_round *round);
/* Reads how the file was protected when it was last published: like the newest copy or, without that, like the log. The caller frees
 * out->acl, also after a failure. Returns -EACCES if the file's directory is missing, and would be less protected than the history. */
int history_read_last_protection(const struct history *h, const struct publish_round *round,
                                 struct protection *out);
/* Writes the round's new copies and then its log, and deletes expired copies. A refusal leaves the directory as it was. */
int history_save(struct history *h, const struct publish_round *round);

#endif
