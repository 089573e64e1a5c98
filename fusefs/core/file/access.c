/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/file/access.h"

#include <errno.h>
#include <sys/stat.h>

#include "fusefs/core/core.h"
#include "fusefs/core/file/posix.h"
#include "fusefs/core/file/stale_retry.h"
#include "fusefs/core/step/request.h"
#include "fusefs/core/tree/inode.h"
#include "fusefs/core/tree/watch_state.h"

/* For this long after a directory's mode has changed, an open below the directory may be made to
 * repeat its path walk. A walk that takes even longer is not checked against the new mode. Neither
 * is a process whose working directory is below the changed directory. */
enum { WALK_US_MAX = 2000000 };

/* The rwx bits that apply to a caller. `member` applies if the caller belongs to the file's group,
 * and `other` applies if the caller does not. */
struct classes {
    unsigned member;
    unsigned other;
};

static struct classes classes_of(const struct request *r, struct metadata m)
{
    if (r->uid == m.uid) {
        return (struct classes){ m.mode >> 6 & 7, m.mode >> 6 & 7 };
    }
    unsigned member = m.mode >> 3 & 7;
    return (struct classes){ member, r->gid == m.gid ? member : m.mode & 7U };
}

int access_check_owner(const struct request *r, struct metadata stored)
{
    bool is_owner = r->uid == 0 || r->uid == posix_effective(r->core, stored, false).uid;
    return is_owner || !r->core->options->posix ? 0 : EPERM;
}

int access_check_data(const struct request *r, const struct inode *dir, unsigned wanted)
{
    const struct fusefs_options *o = r->core->options;
    if (r->uid == 0 || !(o->posix || o->allow_other || o->default_permissions)) {
        return 0;
    }
    const struct metadata m = posix_shown(r->core, dir);
    if (wanted == S_IWOTH && (m.mode & S_ISVTX) && r->uid != m.uid) {
        /* The kernel returns the same error for an extended attribute of a sticky directory. */
        return EPERM;
    }
    const struct classes c = classes_of(r, m);
    unsigned both = wanted | S_IXOTH;
    return (c.member & both) == wanted || (c.other & both) == wanted ? EACCES : 0;
}

/* ---- the directories of a path --------------------------------------------------------------- */

struct inode *access_find_unread_dir(const struct request *r, const struct inode *inode)
{
    if (!r->core->options->posix || r->uid == 0 || !r->core->session.is_connected) {
        return NULL;
    }
    for (struct inode *dir = inode->parent; dir; dir = dir->parent) {
        bool is_readable = !dir->perms_known || (dir->perms & (unsigned)ZOO_PERM_READ);
        if (dir->kind == INODE_DIR && !dir->dead && is_readable && !watch_has_data(dir->watch)) {
            return dir;
        }
    }
    return NULL;
}

/* Looks among the inode's ancestor directories for recent mode changes that may deny the caller
 * search permission. Returns the time of the latest such change, or 0 if there is none. */
static int64_t last_closed_us(const struct request *r, const struct inode *inode)
{
    int64_t last_us = 0;
    for (const struct inode *dir = inode->parent; dir; dir = dir->parent) {
        int64_t changed_us = dir->kind == INODE_DIR ? dir->dir.mode_changed_us : 0;
        if (changed_us > last_us && r->core->now.us - changed_us < WALK_US_MAX) {
            const struct classes c = classes_of(r, posix_shown(r->core, dir));
            if (!(c.member & c.other & S_IXOTH)) {
                last_us = changed_us;
            }
        }
    }
    return last_us;
}

bool access_must_walk_again(const struct request *r, const struct inode *inode)
{
    int64_t closed_us = r->core->options->posix && r->uid != 0 ? last_closed_us(r, inode) : 0;
    if (closed_us == 0) {
        return false;
    }
    uint64_t caller = (uint64_t)r->uid << 32 | (uint32_t)r->thread;
    const struct stale_retry *last = stale_retry_find(r->core, STALE_CAUSE_MODE, caller);
    if (last && last->us >= closed_us) {
        return false;
    }
    stale_retry_take(r->core, STALE_CAUSE_MODE, caller);
    stale_retry_add(r->core, STALE_CAUSE_MODE, caller, r->thread);
    return true;
}
