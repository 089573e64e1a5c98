/* SPDX-License-Identifier: Apache-2.0 */
#include "common/process.h"

#include <dirent.h>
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

bool process_is_named(pid_t pid, const char *name)
{
    char comm[32];
    size_t len = strlen(name);
    return process_read(pid, "comm", comm, sizeof(comm)) && strncmp(comm, name, len) == 0 &&
           comm[len] == '\n';
}

bool process_each_descriptor(pid_t pid, int most, process_descriptor_fn see, void *arg)
{
    char path[32];
    snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
    DIR *dir = pid > 0 && is_proc_ours() ? opendir(path) : NULL;
    if (!dir) {
        return false;
    }
    bool goes_on = true;
    for (const struct dirent *e; goes_on && most > 0 && (e = readdir(dir)) != NULL;) {
        char target[32];
        ssize_t len = e->d_name[0] == '.'
                          ? -1
                          : readlinkat(dirfd(dir), e->d_name, target, sizeof(target) - 1);
        if (len > 0) {
            target[len] = '\0';
            goes_on = see(arg, atoi(e->d_name), target);
            most--;
        }
    }
    closedir(dir);
    return true;
}
