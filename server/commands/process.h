/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_COMMANDS_PROCESS_H
#define SERVER_COMMANDS_PROCESS_H

/*
 * Finds the process of a server from outside, however it was started, and sends it signals: SIGUSR1 and those of
 * zkserver(8).
 */
#include <stdbool.h>
#include <sys/types.h>

#include "server/config/config.h"

/* The process that uses its data directory, however it was started, or whose number is in its pid file,
 * which may be Apache's. 0: none is seen. */
pid_t process_find(const struct config *cfg);
/* Whether a server runs on its data directory in another PID namespace, such as a container. */
bool process_is_hidden(const struct config *cfg);
/* Whether a zkserver runs on this version-2. */
bool process_has_locked(const char *version_dir);
/* Whether the arguments of the process are those of a zkserver or of Apache's server. */
bool process_is_server(pid_t pid);
/* Whether this server process has locked cfg's data directory or was started with its file. A pid file proves neither:
 * it may have been copied with the directory. */
bool process_uses(const struct config *cfg, pid_t pid);
/* Whether anything answers as a server at its client port: one whose process cannot be seen, too. */
bool process_answers(const struct config *cfg);
/* Sends a signal to one that handles it; others would be killed by it. 0; -ENOTSUP: it does not handle it; or
 * -errno. */
int process_signal(pid_t pid, int number);

#endif
