/* SPDX-License-Identifier: Apache-2.0 */
#include "common/systemd_notify.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/log.h"

/* Sends state as one datagram to the Unix socket `name`. A name that starts with @ is in the
 * abstract namespace. Returns 0 or -errno. */
static int send_state(const char *name, const char *state)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    size_t len = strlen(name);
    if (len >= sizeof(address.sun_path) || (name[0] != '/' && name[0] != '@')) {
        return -EINVAL;
    }
    memcpy(address.sun_path, name, len);
    if (name[0] == '@') {
        address.sun_path[0] = '\0';
    }
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return -errno;
    }
    int status = 0;
    socklen_t address_len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
    if (sendto(fd, state, strlen(state), MSG_NOSIGNAL, (struct sockaddr *)&address, address_len) <
        0) {
        status = -errno;
    }
    close(fd);
    return status;
}

void systemd_notify(const char *state)
{
    const char *name = getenv("NOTIFY_SOCKET");
    int status = name && *name ? send_state(name, state) : 0;
    if (status < 0) {
        log_warn("main", "cannot send %s to systemd at %s: %s", state, name, strerror(-status));
    }
}
