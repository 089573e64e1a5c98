/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/progress.h"
#include "common/xalloc.h"
#include "server/commands/control_socket.h"
#include "server/commands/probe.h"
#include "server/commands/process.h"
#include "server/commands/snapshot_command.h"
#include "server/commands/snapshot_offline.h"
#include "server/commands/tool_config.h"

enum { POLL_MS = 50, IDLE_MS_MAX = 30000, MIB = 1 << 20 };

static const char program_doc[] =
    "Has the server that runs on ZOO.CFG write a snapshot of its tree, and prints the file's path "
    "when it is whole. If none runs, writes the snapshot from its files, including the log.";

/* The newest snapshot in dir that is not older than zxid; NULL: there is none. The caller frees it. */
static char *find_snapshot(const char *dir, int64_t zxid)
{
    struct version_list list;
    char *path = NULL;
    if (version_list_read(&fsops_posix, dir, VERSION_SNAPSHOT, &list) != 0) {
        return NULL;
    }
    if (list.count > 0 && list.files[list.count - 1].zxid >= zxid) {
        path = fs_join(dir, list.files[list.count - 1].name);
    }
    version_list_fini(&list);
    return path;
}

/* Bytes of the snapshot that is being written; -1: none is. */
static void find_unfinished(void *arg, const char *name)
{
    char *const *found = arg;
    if (strncmp(name, "tmp.snapshot.", 13) == 0) {
        snprintf(*found, NAME_MAX + 1, "%s", name);
    }
}

static int64_t unfinished_bytes(const char *dir)
{
    char name[NAME_MAX + 1] = "";
    char *found = name;
    struct stat st;
    fsops_posix.list_dir(NULL, dir, find_unfinished, &found);
    char *path = fs_join(dir, name);
    int64_t bytes = name[0] && stat(path, &st) == 0 ? (int64_t)st.st_size : -1;
    free(path);
    return bytes;
}

/* Until there is one with everything up to zxid. NULL: the server has ended, or does not write. */
static char *await_snapshot(pid_t pid, const char *dir, int64_t zxid)
{
    int64_t idle_since_ms = clock_now_ms();
    struct progress progress;
    char *path;
    progress_begin(&progress);
    while (!(path = find_snapshot(dir, zxid)) && kill(pid, 0) == 0) {
        int64_t now_ms = clock_now_ms();
        int64_t bytes = unfinished_bytes(dir);
        idle_since_ms = bytes >= 0 ? now_ms : idle_since_ms;
        if (now_ms - idle_since_ms > IDLE_MS_MAX) {
            break;
        }
        progress_show(&progress, "writing: %" PRId64 " MiB", bytes > 0 ? bytes / MIB : 0);
        poll(NULL, 0, POLL_MS);
    }
    progress_end(&progress);
    return path;
}

/* For a server that could not create its control socket, or whose socket was deleted. */
static char *save_by_signal(const struct config *cfg, pid_t pid, const char *dir)
{
    struct probe_target target;
    int64_t zxid;
    if (!probe_find(cfg, &target) || probe_zxid(&target, &zxid) != 0) {
        fprintf(stderr, "process %d does not serve (no answer to srvr)\n", (int)pid);
        return NULL;
    }
    char *path = find_snapshot(dir, zxid);
    if (path) { /* nothing has changed since */
        return path;
    }
    int err = process_signal(pid, SIGUSR2);
    if (err != 0) {
        fprintf(stderr, "process %d cannot be asked for a snapshot: %s\n", (int)pid,
                err == -ENOTSUP ? "it is not a zkserver" : strerror(-err));
        return NULL;
    }
    path = await_snapshot(pid, dir, zxid);
    if (!path) {
        fprintf(stderr, "process %d has not written a snapshot; see its log\n", (int)pid);
    }
    return path;
}

/* fd: the request is sent; closed here. */
static char *save_by_socket(const struct config *cfg, int fd, const char *dir)
{
    char text[CONTROL_LINE_BYTES_MAX];
    struct progress progress;
    int64_t idle_since_ms = clock_now_ms();
    int err;
    progress_begin(&progress);
    while ((err = control_socket_receive(fd, POLL_MS, text)) == -ETIMEDOUT &&
           clock_now_ms() - idle_since_ms <= IDLE_MS_MAX) {
        int64_t bytes = unfinished_bytes(dir);
        idle_since_ms = bytes >= 0 ? clock_now_ms() : idle_since_ms;
        progress_show(&progress, "writing: %" PRId64 " MiB", bytes > 0 ? bytes / MIB : 0);
    }
    progress_end(&progress);
    close(fd);
    if (err != 0) {
        fprintf(stderr, "the server has not written a snapshot in %s: %s\n", dir,
                err == -EREMOTEIO ? text : strerror(-err));
        return NULL;
    }
    char *rest;
    int64_t zxid = (int64_t)strtoull(text, &rest, 16);
    int64_t end_zxid = (int64_t)strtoull(rest, NULL, 16);
    if (end_zxid > zxid) {
        return snapshot_extend(cfg, dir, zxid, end_zxid);
    }
    char *name = version_name_make(VERSION_SNAPSHOT, zxid);
    char *path = fs_join(dir, name);
    free(name);
    return path;
}

static char *save_offline(const struct config *cfg)
{
    struct data_dirs dirs;
    int64_t zxid;
    if (!data_dirs_claim(cfg, &dirs)) {
        return NULL;
    }
    char *path = snapshot_offline(cfg, &dirs, NULL, &zxid);
    data_dirs_release(&dirs);
    return path;
}

char *snapshot_take(const struct config *cfg)
{
    char *dir = xasprintf("%s/version-2", cfg->data_dir);
    int fd = control_socket_send(cfg->data_dir, "snapshot");
    pid_t pid = fd < 0 ? process_find(cfg) : 0;
    char *path = fd >= 0   ? save_by_socket(cfg, fd, dir)
                 : pid > 0 ? save_by_signal(cfg, pid, dir)
                           : save_offline(cfg);
    free(dir);
    return path;
}

int snapshot_save(int argc, char **argv)
{
    static const struct argp argp = { NULL, NULL, "[ZOO.CFG]", program_doc, tool_target_child,
                                      NULL, NULL };
    struct tool_target target = { 0 };
    struct config *cfg = tool_config_parse(&argp, argc, argv, &target, &target);
    if (!cfg) {
        return 2;
    }
    char *path = snapshot_take(cfg);
    if (path) {
        printf("%s\n", path);
    }
    int status = path ? snapshot_command_end() : 1;
    free(path);
    config_free(cfg);
    return status;
}
