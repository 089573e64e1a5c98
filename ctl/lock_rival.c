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
    if (!err && mount_proves_child(out->cversion, out->aversion) && has_value_of_parent(fd)) {
        return -CTL_EPARENT;
    }
    return err;
}

bool lock_rival_has_come(const char *path, const struct lock_rival *before)
{
    struct lock_rival now;
    return read_counters(path, &now) == 0 && now.czxid == before->czxid &&
           mount_proves_child(now.cversion - before->cversion, now.aversion - before->aversion);
}
