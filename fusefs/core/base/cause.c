/* SPDX-License-Identifier: Apache-2.0 */
#include "fusefs/core/base/cause.h"

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <zookeeper/zookeeper.h>

#include "client/base/errno_map.h"

static const struct {
    const char *name;
    const char *text;
} causes[CAUSE_COUNT] = {
    [CAUSE_UNKNOWN] = { "unknown", "the mount has recorded no cause" },
    [CAUSE_BEFORE_TAKEOVER] = { "before_takeover", "it failed before a takeover, and the new "
                                                   "daemon knows only the errno" },
    [CAUSE_CONFLICT] = { "conflict", "another writer changed the file after this program had "
                                     "opened or read it" },
    [CAUSE_CONTENTION] = { "contention", "other writers kept changing the znode, and the mount ran "
                                         "out of retries" },
    [CAUSE_DEADLOCK] = { "deadlock", "two holders of a shared lock both want it exclusively" },
    [CAUSE_DELETED] = { "deleted",
                        "the znode was deleted, or a new file or directory has replaced it" },
    [CAUSE_DENIED] = { "denied", "an ACL or a mode denies access, or the ensemble refuses the "
                                 "mount's login" },
    [CAUSE_INCOMPLETE] = { "incomplete",
                           "an earlier write or save of the file has failed, or is unfinished" },
    [CAUSE_INTERRUPTED] = { "interrupted", "a signal or a takeover interrupted the call" },
    [CAUSE_INVALID] = { "invalid", "a name, a flag or an ACL is not valid" },
    [CAUSE_LOCK_DIRECTORY] = { "lock_directory", "the save was refused when its lock directory was "
                                                 "removed; see that warning" },
    [CAUSE_LOCK_IN_DOUBT] = { "lock_in_doubt", "the mount has lost contact with the ensemble, so "
                                               "the lock may be lost" },
    [CAUSE_LOCK_LOST] = { "lock_lost",
                          "the program has lost its lock on the file: the lock's znode is gone" },
    [CAUSE_LOCKED] = { "locked", "another process holds the lock" },
    [CAUSE_MAPPED_APPEND] = { "mapped_append",
                              "a shared mapping wrote to a file that was opened with O_APPEND" },
    [CAUSE_NAME_TAKEN] = { "name_taken", "a znode of that name already exists" },
    [CAUSE_NO_MEMORY] = { "no_memory", "the daemon is out of memory" },
    [CAUSE_NOT_EMPTY] = { "not_empty", "the directory has entries" },
    [CAUSE_NOT_LOCKABLE] = { "not_lockable", "the mount cannot lock this file or byte range" },
    [CAUSE_NOT_SYNCED] = { "not_synced", "a list was written to .zk/update without an fsync" },
    [CAUSE_OFFLINE] = { "offline", "the mount cannot reach the ensemble" },
    [CAUSE_OUTDATED_LOOKUP] = { "outdated_lookup", "the kernel used an outdated name or mode, and "
                                                   "repeats the call once" },
    [CAUSE_PARENT_DELETED] = { "parent_deleted", "the file's directory was deleted" },
    [CAUSE_QUOTA] = { "quota", "the write would exceed a hard quota" },
    [CAUSE_READ_ONLY] = { "read_only", "the mount is read-only, or cannot reach a quorum" },
    [CAUSE_REPLY_LOST] = { "reply_lost",
                           "the ensemble's reply was lost; the change may or may not be stored" },
    [CAUSE_SCRATCH_FULL] = { "scratch_full",
                             "the files in the daemon's memory have reached scratch_max" },
    [CAUSE_SESSION_EXPIRED] = { "session_expired", "the mount's session expired, which ended its "
                                                   "locks and ephemeral znodes" },
    [CAUSE_TAKEOVER] = { "takeover", "the daemon was replaced during the write; the change may or "
                                     "may not be stored" },
    [CAUSE_TIMEOUT] = { "timeout",
                        "the ensemble did not reply in time; a change may still be stored" },
    [CAUSE_TOO_LARGE] = { "too_large", "the data do not fit one request of max_data bytes" },
    [CAUSE_UNEXPECTED_REPLY] = { "unexpected_reply",
                                 "ZooKeeper returned an error that the mount does not expect" },
    [CAUSE_UNMOUNTED] = { "unmounted", "the mount ended while the file was still in use" },
    [CAUSE_UNSUPPORTED] = { "unsupported",
                            "this file or this ensemble does not allow the operation" },
    [CAUSE_WRONG_TYPE] = { "wrong_type", "a file is where a directory is needed, or the reverse" },
};

static const struct failure defaults[] = {
    { EACCES, CAUSE_DENIED },
    { EAGAIN, CAUSE_LOCKED },
    { EBUSY, CAUSE_CONTENTION },
    { EDEADLK, CAUSE_DEADLOCK },
    { ECANCELED, CAUSE_NOT_SYNCED },
    { EDQUOT, CAUSE_QUOTA },
    { EEXIST, CAUSE_NAME_TAKEN },
    { EFBIG, CAUSE_TOO_LARGE },
    { EHOSTDOWN, CAUSE_OFFLINE },
    { EILSEQ, CAUSE_INVALID },
    { EINTR, CAUSE_INTERRUPTED },
    { EINVAL, CAUSE_INVALID },
    { EIO, CAUSE_REPLY_LOST },
    { EISDIR, CAUSE_WRONG_TYPE },
    { ENAMETOOLONG, CAUSE_INVALID },
    { ENOENT, CAUSE_DELETED },
    { ENOLCK, CAUSE_NOT_LOCKABLE },
    { ENOMEM, CAUSE_NO_MEMORY },
    { ENOSPC, CAUSE_SCRATCH_FULL },
    { ENOTDIR, CAUSE_WRONG_TYPE },
    { ENOTEMPTY, CAUSE_NOT_EMPTY },
    { EOPNOTSUPP, CAUSE_UNSUPPORTED },
    { EOVERFLOW, CAUSE_NOT_LOCKABLE },
    { EPERM, CAUSE_UNSUPPORTED },
    { EPROTONOSUPPORT, CAUSE_UNSUPPORTED },
    { EROFS, CAUSE_READ_ONLY },
    { ESTALE, CAUSE_DELETED },
    { ETIMEDOUT, CAUSE_TIMEOUT },
    { EXDEV, CAUSE_TOO_LARGE },
};

const char *cause_name(enum cause cause)
{
    return causes[cause].name;
}

const char *cause_text(enum cause cause)
{
    return causes[cause].text;
}

struct failure failure_from_errno(int err)
{
    for (size_t i = 0; err && i < sizeof(defaults) / sizeof(defaults[0]); i++) {
        if (defaults[i].err == err) {
            return defaults[i];
        }
    }
    return (struct failure){ err, CAUSE_UNKNOWN };
}

struct failure failure_from_zk(int rc)
{
    struct failure failure = failure_from_errno(errno_of_inode(rc));
    if (rc == ZBADVERSION) {
        failure.cause = CAUSE_CONFLICT;
    } else if (rc == ZSESSIONEXPIRED) {
        failure.cause = CAUSE_SESSION_EXPIRED;
    } else if (rc == ZCLOSING) {
        failure.cause = CAUSE_UNMOUNTED;
    } else if (failure.err == EIO && rc != ZCONNECTIONLOSS && rc != ZSYSTEMERROR) {
        failure.cause = CAUSE_UNEXPECTED_REPLY;
    }
    return failure;
}

struct failure failure_from_create(int rc)
{
    return rc == ZNONODE ? (struct failure){ ENOENT, CAUSE_PARENT_DELETED } : failure_from_zk(rc);
}

enum cause cause_after_takeover(int err)
{
    bool is_ambiguous = err == ESTALE || err == EIO || err == EINVAL || err == ENOENT;
    enum cause cause = failure_from_errno(err).cause;
    return is_ambiguous || cause == CAUSE_UNKNOWN ? CAUSE_BEFORE_TAKEOVER : cause;
}
