/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/process.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/xalloc.h"
#include "server/commands/control_socket.h"
#include "server/commands/instance.h"
#include "server/commands/probe.h"

/* Whether the process has the directory open. One that we may not look into passes for it. */
static bool has_open(pid_t pid, const struct stat *dir)
{
    char *path = xasprintf("/proc/%d/fd", (int)pid);
    DIR *fds = opendir(path);
    bool found = !fds && errno == EACCES;
    struct dirent *entry;
    struct stat st;
    while (fds && !found && (entry = readdir(fds)) != NULL) {
        found = fstatat(dirfd(fds), entry->d_name, &st, 0) == 0
                    ? st.st_dev == dir->st_dev && st.st_ino == dir->st_ino
                    : errno == EACCES; /* root without CAP_SYS_PTRACE, as in a container */
    }
    if (fds) {
        closedir(fds);
    }
    free(path);
    return found;
}

/* Who holds a lock on the directory, as a server does while it runs (recovery.h). */
static pid_t lock_holder(const char *dir)
{
    struct stat st;
    FILE *locks = stat(dir, &st) == 0 ? fopen("/proc/locks", "re") : NULL;
    pid_t holder = 0;
    char line[256];
    while (locks && holder == 0 && fgets(line, sizeof(line), locks)) {
        int pid;
        uintmax_t inode;
        /* 1: FLOCK  ADVISORY  WRITE 708 08:01:1234 0 EOF. The device is not always that of stat, and another disk has
         * the same inode numbers. */
        if (sscanf(line, "%*d: FLOCK %*s %*s %d %*x:%*x:%ju", &pid, &inode) == 2 &&
            inode == (uintmax_t)st.st_ino && pid > 0 && pid != getpid() && has_open(pid, &st)) {
            holder = pid;
        }
    }
    if (locks) {
        fclose(locks);
    }
    return holder;
}

/* By its lock, or by its control socket where /proc/locks does not show that. */
static pid_t find_by_data_dir(const struct config *cfg)
{
    char *dir = xasprintf("%s/version-2", cfg->data_dir);
    pid_t pid = lock_holder(dir);
    free(dir);
    if (pid == 0) {
        pid = control_socket_listener(cfg->data_dir);
    }
    return pid > 0 ? pid : 0;
}

bool process_is_hidden(const struct config *cfg)
{
    return control_socket_listener(cfg->data_dir) == 0;
}

bool process_has_locked(const char *version_dir)
{
    return lock_holder(version_dir) != 0;
}

typedef bool arg_test(pid_t pid, const char *arg, const void *wanted);

static bool has_arg(pid_t pid, arg_test *test, const void *wanted)
{
    char *path = xasprintf("/proc/%d/cmdline", (int)pid);
    FILE *args = fopen(path, "re");
    char *arg = NULL;
    size_t cap = 0;
    bool has = false;
    while (args && !has && getdelim(&arg, &cap, '\0', args) > 0) {
        has = test(pid, arg, wanted);
    }
    if (args) {
        fclose(args);
    }
    free(arg);
    free(path);
    return has;
}

static bool starts_a_server(pid_t pid, const char *arg, const void *wanted)
{
    static const char apaches[] = "org.apache.zookeeper.server.";
    (void)pid;
    (void)wanted;
    return strcmp(arg, "start-foreground") == 0 || strncmp(arg, apaches, strlen(apaches)) == 0;
}

bool process_is_server(pid_t pid)
{
    return has_arg(pid, starts_a_server, NULL);
}

static bool names_file(pid_t pid, const char *arg, const void *wanted)
{
    const struct stat *file = wanted;
    struct stat st;
    char *path = arg[0] == '/' ? xstrdup(arg) : xasprintf("/proc/%d/cwd/%s", (int)pid, arg);
    bool names = stat(path, &st) == 0 && st.st_dev == file->st_dev && st.st_ino == file->st_ino;
    free(path);
    return names;
}

/* Apache's server takes no lock, and zkserver only after it has read its configuration. An editor may have the same file
 * among its arguments. */
static bool was_started_with(pid_t pid, const char *config_path)
{
    struct stat file;
    return stat(config_path, &file) == 0 && process_is_server(pid) &&
           has_arg(pid, names_file, &file);
}

bool process_uses(const struct config *cfg, pid_t pid)
{
    return find_by_data_dir(cfg) == pid || was_started_with(pid, cfg->path);
}

pid_t process_find(const struct config *cfg)
{
    pid_t pid = find_by_data_dir(cfg);
    if (pid != 0) {
        return pid;
    }
    char *pid_path = instance_pid_path(cfg);
    pid = instance_running_pid(pid_path);
    free(pid_path);
    return pid > 0 && was_started_with(pid, cfg->path) ? pid : 0;
}

bool process_answers(const struct config *cfg)
{
    struct probe_target target;
    char mode[64];
    return probe_find(cfg, &target) && probe_mode(&target, mode, sizeof(mode)) == 0;
}

/* The mask of handled signals in /proc/PID/status. */
static bool handles(pid_t pid, int number)
{
    char *path = xasprintf("/proc/%d/status", (int)pid);
    FILE *f = fopen(path, "re");
    uint64_t handled = 0;
    char line[256];
    while (f && fgets(line, sizeof(line), f)) {
        if (sscanf(line, "SigCgt: %" SCNx64, &handled) == 1) {
            break;
        }
    }
    if (f) {
        fclose(f);
    }
    free(path);
    return handled >> (number - 1) & 1;
}

int process_signal(pid_t pid, int number)
{
    if (!handles(pid, number)) {
        return -ENOTSUP;
    }
    return kill(pid, number) < 0 ? -errno : 0;
}
