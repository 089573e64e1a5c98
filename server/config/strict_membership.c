/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/strict_membership.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "server/store/fsops.h"

static const char file_name[] = "strictMembership";
static const char file_text[] = "A start with strictMembership=false removes this file.\n";

static bool is_recorded(const struct config *cfg)
{
    char *path = fs_join(cfg->data_dir, file_name);
    bool exists = access(path, F_OK) == 0;
    free(path);
    return exists;
}

bool strict_membership_is_on(const struct config *cfg)
{
    if (cfg->is_strict_membership_set) {
        return cfg->strict_membership;
    }
    return is_recorded(cfg);
}

bool strict_membership_is_unsaved(const struct config *cfg)
{
    return cfg->is_strict_membership_set && cfg->strict_membership != is_recorded(cfg);
}

static int remove_file(const struct fsops *fs, const char *dir)
{
    char *path = fs_join(dir, file_name);
    int err = fs->unlink(fs->ctx, path);
    free(path);
    if (err < 0) {
        return err;
    }
    return fs->fsync_dir(fs->ctx, dir);
}

int strict_membership_save(const struct config *cfg)
{
    if (!cfg->is_strict_membership_set && is_recorded(cfg)) {
        log_info("config",
                 "strictMembership is on although zoo.cfg lacks the key, because %s/%s exists; one "
                 "start with strictMembership=false turns it off",
                 cfg->data_dir, file_name);
    }
    if (!strict_membership_is_unsaved(cfg)) {
        return 0;
    }
    int err;
    if (cfg->strict_membership) {
        err = fs_replace_file(&fsops_posix, cfg->data_dir, file_name, file_text, strlen(file_text));
    } else {
        err = remove_file(&fsops_posix, cfg->data_dir);
    }
    if (err < 0) {
        log_error("config", "cannot record the setting of zoo.cfg in %s/%s: %s", cfg->data_dir,
                  file_name, strerror(-err));
    }
    return err;
}
