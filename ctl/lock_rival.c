/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/lock_rival.h"

#include <arpa/inet.h>
#include <unistd.h>

#include "ctl/base/mount.h"
#include "ctl/base/program.h"

static int read_counters(const char *path, struct lock_rival *out)
{
    int err = mount_read_number(path, "czxid", &out->czxid);
    err = err ? err : mount_read_number(path, "cversion", &out->cversion);
    return err ? err : mount_read_number(path, "aversion", &out->aversion);
}

/* A stored chmod or chown sets the ACL, and creates and deletes one child to notify other mounts.
 * Only further changes prove a real child. */
static bool has_had_child(int64_t child_changes, int64_t acl_changes)
{
    return child_changes > 2 * acl_changes;
}

/* The parents that Curator creates are empty, or hold the address of their creator. */
static bool has_value_of_parent(int fd)
{
    char text[INET6_ADDRSTRLEN + 1] = "";
    struct in6_addr address;
    ssize_t len = pread(fd, text, sizeof(text) - 1, 0);
    return len == 0 || inet_pton(AF_INET, text, &address) == 1 ||
           inet_pton(AF_INET6, text, &address) == 1;
}

int lock_rival_check(const char *path, int fd, struct lock_rival *out)
{
    int err = read_counters(path, out);
    if (!err && has_had_child(out->cversion, out->aversion) && has_value_of_parent(fd)) {
        return -CTL_EPARENT;
    }
    return err;
}

bool lock_rival_has_come(const char *path, const struct lock_rival *before)
{
    struct lock_rival now;
    return read_counters(path, &now) == 0 && now.czxid == before->czxid &&
           has_had_child(now.cversion - before->cversion, now.aversion - before->aversion);
}
