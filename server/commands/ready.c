/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/ready.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/log.h"
#include "common/systemd_notify.h"

void ready_announce(int fd, int client_port)
{
    char line[64];
    int len = snprintf(line, sizeof(line), "ready port=%d\n", client_port);
    if (fd >= 0) {
        if (write(fd, line, (size_t)len) != len) {
            log_warn("main", "cannot write the readiness line to descriptor %d: %s", fd,
                     strerror(errno));
        }
        close(fd);
    }
    systemd_notify("READY=1");
}

void ready_announce_stop(void)
{
    systemd_notify("STOPPING=1");
}
