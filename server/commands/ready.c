/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/ready.h"

#include <stdio.h>
#include <unistd.h>

#include "common/log.h"
#include "common/systemd_notify.h"

void ready_announce(int fd, int client_port)
{
    char line[64];
    int len = snprintf(line, sizeof(line), "ready port=%d\n", client_port);
    if (fd >= 0) {
        if (write(fd, line, (size_t)len) != len) {
            log_warn("main", "cannot say on descriptor %d that the server is ready", fd);
        }
        close(fd);
    }
    systemd_notify("READY=1");
}

void ready_announce_stop(void)
{
    systemd_notify("STOPPING=1");
}
