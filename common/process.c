/* SPDX-License-Identifier: Apache-2.0 */
#include "common/process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* /proc may be that of another PID namespace, where the number is somebody else's. Once it is ours, it stays. */
static bool is_proc_ours(void)
{
    static atomic_bool is_ours;
    char self[16] = "";
    if (!is_ours) {
        is_ours = readlink("/proc/self", self, sizeof(self) - 1) > 0 && atoi(self) == getpid();
    }
    return is_ours;
}

/* A shell gives a file one of the first numbers. */
enum { DESCRIPTORS_MAX = 16 };

bool process_read(pid_t pid, const char *file, char *out, size_t size)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, file);
    int fd = pid > 0 && is_proc_ours() ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0) {
        return false;
    }
    ssize_t len = read(fd, out, size - 1);
    close(fd);
    out[len > 0 ? len : 0] = '\0';
    return len > 0;
}

pid_t process_of_thread(pid_t thread)
{
    char text[512];
    const char *line =
        process_read(thread, "status", text, sizeof(text)) ? strstr(text, "\nTgid:") : NULL;
    return line ? atoi(line + strlen("\nTgid:")) : 0;
}

bool process_is_alive(pid_t pid)
{
    return pid > 0 && (kill(pid, 0) == 0 || errno == EPERM);
}

bool process_is_busy(pid_t thread)
{
    char text[256];
    const char *state =
        process_read(thread, "stat", text, sizeof(text)) ? strrchr(text, ')') : NULL;
    if (!state || state[1] != ' ') {
        return false;
    }
    /* The function of the kernel's fs/fuse/dev.c in which it sleeps. */
    return state[2] == 'R' || state[2] == 'D' ||
           (process_read(thread, "wchan", text, sizeof(text)) &&
            strcmp(text, "request_wait_answer") == 0);
}

bool process_is_named(pid_t pid, const char *name)
{
    char comm[32];
    size_t len = strlen(name);
    return process_read(pid, "comm", comm, sizeof(comm)) && strncmp(comm, name, len) == 0 &&
           comm[len] == '\n';
}

bool process_has_open(pid_t pid, const char *path_end)
{
    char target[4096];
    size_t len = strlen(path_end);
    bool is_open = false;
    int count = pid > 0 && is_proc_ours() ? DESCRIPTORS_MAX : 0;
    for (int fd = 0; !is_open && fd < count; fd++) {
        char link[64];
        snprintf(link, sizeof(link), "/proc/%d/fd/%d", (int)pid, fd);
        ssize_t got = readlink(link, target, sizeof(target));
        is_open = got >= (ssize_t)len && memcmp(target + got - len, path_end, len) == 0;
    }
    return is_open;
}

bool process_has_closed(pid_t pid, const char *path_end)
{
    char folder[32];
    snprintf(folder, sizeof(folder), "/proc/%d/fd", (int)pid);
    return pid > 0 && is_proc_ours() && access(folder, R_OK | X_OK) == 0 &&
           !process_has_open(pid, path_end);
}
