/* SPDX-License-Identifier: Apache-2.0 */
#include "common/process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Reads a file into out as a string, and truncates each line to PROCESS_LINE_BYTES. Returns the
 * string's length, or -1 on an error. */
static ssize_t read_text(const char *path, char *out, size_t size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return -1;
    }
    char chunk[4096];
    size_t len = 0;
    size_t column = 0;
    ssize_t got = 0;
    while (len + 1 < size && (got = read(fd, chunk, sizeof(chunk))) > 0) {
        for (ssize_t i = 0; i < got && len + 1 < size; i++) {
            column = chunk[i] == '\n' ? 0 : column + 1;
            if (column <= PROCESS_LINE_BYTES) {
                out[len++] = chunk[i];
            }
        }
    }
    close(fd);
    out[len] = '\0';
    return got >= 0 ? (ssize_t)len : -1;
}

/*
 * Returns true if /proc belongs to our own PID namespace. In the /proc of another namespace, a pid
 * would name a different process.
 *
 * The NSpid line of /proc/self/status lists one pid for each nested namespace, from the namespace
 * of /proc down to ours, so a single pid means that /proc is ours. A kernel without PID namespaces
 * has no such line. A true result is cached, because it does not change.
 */
static bool is_proc_ours(void)
{
    static atomic_bool is_ours;
    char status[2048];
    if (!is_ours && read_text("/proc/self/status", status, sizeof(status)) > 0) {
        char only_ours[32];
        snprintf(only_ours, sizeof(only_ours), "\nNSpid:\t%d\n", (int)getpid());
        is_ours = strstr(status, only_ours) || !strstr(status, "\nNSpid:");
    }
    return is_ours;
}

bool process_read(pid_t pid, const char *file, char *out, size_t size)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, file);
    return pid > 0 && is_proc_ours() && read_text(path, out, size) > 0;
}

char *process_read_whole(pid_t pid, const char *file)
{
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, file);
    FILE *stream = pid > 0 && is_proc_ours() ? fopen(path, "re") : NULL;
    if (!stream) {
        return NULL;
    }
    char *text = NULL;
    size_t size = 0;
    if (getdelim(&text, &size, '\0', stream) <= 0 || ferror(stream)) {
        free(text);
        text = NULL;
    }
    fclose(stream);
    return text;
}

pid_t process_of_thread(pid_t thread)
{
    char text[512];
    const char *line =
        process_read(thread, "status", text, sizeof(text)) ? strstr(text, "\nTgid:") : NULL;
    return line ? atoi(line + strlen("\nTgid:")) : 0;
}

/* This does not use process_read, which would truncate a long list of groups. The kernel writes a
 * space after each group. */
bool process_is_in_group(pid_t pid, gid_t group)
{
    static const char label[] = "\nGroups:\t";
    char *status = process_read_whole(pid, "status");
    char *groups = status ? strstr(status, label) : NULL;
    bool is_member = false;
    if (groups) {
        char wanted[16];
        snprintf(wanted, sizeof(wanted), " %u ", (unsigned)group);
        groups += strlen(label) - 1;
        groups[0] = ' ';
        groups[strcspn(groups, "\n")] = '\0';
        is_member = strstr(groups, wanted) != NULL;
    }
    free(status);
    return is_member;
}

/* Any process has all capabilities in a user namespace of its own, but they do not apply to the
 * files of users that the namespace does not map. A kernel without user namespaces has no maps. */
static bool maps_users_as_we_do(pid_t pid)
{
    char *ours = process_read_whole(getpid(), "uid_map");
    char *theirs = process_read_whole(pid, "uid_map");
    bool is_same = ours ? theirs && strcmp(ours, theirs) == 0 : !theirs;
    free(ours);
    free(theirs);
    return is_same;
}

/* Returns the process's effective capabilities, or 0 if they are unknown or do not apply to the
 * files of all users. */
static unsigned long long read_capabilities(pid_t pid)
{
    static const char label[] = "\nCapEff:\t";
    char status[4096];
    const char *line =
        process_read(pid, "status", status, sizeof(status)) ? strstr(status, label) : NULL;
    unsigned long long effective = line ? strtoull(line + strlen(label), NULL, 16) : 0;
    return effective && maps_users_as_we_do(pid) ? effective : 0;
}

bool process_overrides_permissions(pid_t pid)
{
    const unsigned long long needed =
        1 << CAP_CHOWN | 1 << CAP_DAC_OVERRIDE | 1 << CAP_FOWNER | 1 << CAP_FSETID;
    return (read_capabilities(pid) & needed) == needed;
}

unsigned process_overridden_bits(pid_t pid)
{
    unsigned long long capabilities = read_capabilities(pid);
    if (capabilities & 1 << CAP_DAC_OVERRIDE) {
        return S_IROTH | S_IWOTH;
    }
    return capabilities & 1 << CAP_DAC_READ_SEARCH ? S_IROTH : 0;
}

uint64_t process_own_namespace(const char *kind)
{
    char path[64];
    struct stat st;
    snprintf(path, sizeof(path), "/proc/self/ns/%s", kind);
    return stat(path, &st) == 0 ? st.st_ino : 0;
}

bool process_is_alive(pid_t pid)
{
    return pid > 0 && (kill(pid, 0) == 0 || errno != ESRCH);
}

bool process_is_named(pid_t pid, const char *name)
{
    char comm[32];
    size_t len = strlen(name);
    return process_read(pid, "comm", comm, sizeof(comm)) && strncmp(comm, name, len) == 0 &&
           comm[len] == '\n';
}

bool process_parse_stat(const char *text, struct process_stat *out)
{
    const char *name = strchr(text, '(');
    const char *end = name ? strrchr(name, ')') : NULL; /* the name may contain parentheses */
    long long ticks = 0;
    if (!end ||
        sscanf(end,
               ") %c %d %d %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %lld",
               &out->state, &out->parent, &out->group, &ticks) != 4) {
        return false;
    }
    snprintf(out->name, sizeof(out->name), "%.*s", (int)(end - name - 1), name + 1);
    out->started_ticks = ticks;
    out->started_ms = ticks * 1000 / sysconf(_SC_CLK_TCK);
    return true;
}

bool process_read_stat(pid_t pid, struct process_stat *out)
{
    char text[PROCESS_LINE_BYTES];
    return process_read(pid, "stat", text, sizeof(text)) && process_parse_stat(text, out);
}

static bool visit_descriptors(DIR *dir, int most, process_descriptor_fn see, void *arg)
{
    for (;;) {
        errno = 0;
        const struct dirent *e = readdir(dir);
        if (!e) {
            return errno == 0;
        }
        if (e->d_name[0] == '.') {
            continue;
        }
        char target[32];
        ssize_t len = readlinkat(dirfd(dir), e->d_name, target, sizeof(target) - 1);
        if (len < 0 && errno == ENOENT) {
            continue; /* the descriptor has been closed in the meantime */
        }
        if (len < 0 || most-- <= 0) {
            return false;
        }
        target[len] = '\0';
        if (!see(arg, atoi(e->d_name), target)) {
            return true;
        }
    }
}

bool process_each_descriptor(pid_t pid, int most, process_descriptor_fn see, void *arg)
{
    char path[32];
    snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
    DIR *dir = pid > 0 && is_proc_ours() ? opendir(path) : NULL;
    if (!dir) {
        return false;
    }
    bool is_complete = visit_descriptors(dir, most, see, arg);
    closedir(dir);
    return is_complete;
}

int process_count_descriptors(pid_t pid)
{
    char path[32];
    struct stat st;
    snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
    return pid > 0 && is_proc_ours() && stat(path, &st) == 0 ? (int)st.st_size : 0;
}

static bool visit_children(pid_t pid, DIR *threads, bool (*see)(void *arg, pid_t child), void *arg)
{
    enum { ENTRIES_MAX = 128 };
    bool is_listed = false; /* true once a thread's "children" file has been read */
    for (int count = 0; count < ENTRIES_MAX; count++) {
        errno = 0;
        const struct dirent *e = readdir(threads);
        if (!e) {
            return errno == 0 && is_listed;
        }
        if (e->d_name[0] == '.') {
            continue;
        }
        char path[64];
        char text[PROCESS_LINE_BYTES];
        snprintf(path, sizeof(path), "/proc/%d/task/%d/children", (int)pid, atoi(e->d_name));
        ssize_t len = read_text(path, text, sizeof(text));
        if (len < 0 && (errno == ENOENT || errno == ESRCH)) {
            continue; /* the thread has exited */
        }
        if (len < 0 || len > PROCESS_LINE_BYTES / 2) {
            return false;
        }
        is_listed = true;
        char *at = text;
        for (long child; (child = strtol(at, &at, 10)) > 0;) {
            if (!see(arg, (pid_t)child)) {
                return true;
            }
        }
    }
    return false;
}

bool process_each_child(pid_t pid, bool (*see)(void *arg, pid_t child), void *arg)
{
    char path[32];
    snprintf(path, sizeof(path), "/proc/%d/task", (int)pid);
    DIR *threads = pid > 0 && is_proc_ours() ? opendir(path) : NULL;
    if (!threads) {
        return false;
    }
    bool is_complete = visit_children(pid, threads, see, arg);
    closedir(threads);
    return is_complete;
}
