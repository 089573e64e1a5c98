/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/control.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/log_file.h"
#include "common/missing_syscall.h"
#include "common/owner.h"
#include "common/syscalls.h"
#include "common/shell_quote.h"
#include "common/xalloc.h"
#include "server/commands/control_socket.h"
#include "server/commands/instance.h"
#include "server/commands/probe.h"
#include "server/commands/process.h"

enum { STATUS_WAIT_MS = 5000, YIELD_WAIT_MS = 15000, YIELD_POLL_MS = 20 };
enum { START_WAIT_MS = 30000, STOP_WAIT_MS = 20000, KILL_WAIT_MS = 5000 };

/* The files of the instance at hand. */
struct files {
    char *pid_path;
    char *log_path;
    int lock_fd; /* on the pid file, so that two starts do not overlap; -1 while not taken */
};

static void files_init(struct files *files, const struct config *cfg)
{
    files->pid_path = instance_pid_path(cfg);
    files->log_path = instance_log_path(cfg);
    files->lock_fd = -1;
}

static void files_fini(struct files *files)
{
    if (files->lock_fd >= 0) {
        close(files->lock_fd);
    }
    free(files->pid_path);
    free(files->log_path);
}

/* Makes the directory that path lies in. */
static int make_parent(const char *path)
{
    char *dir = xstrdup(path);
    char *slash = strrchr(dir, '/');
    int status = 0;
    if (slash && slash != dir) {
        *slash = '\0';
        status = instance_make_dir(dir);
    }
    free(dir);
    return status;
}

/* What to do about it, behind the reason. */
static const char *advise(int error)
{
    return error == EACCES || error == EPERM
               ? "; do this as the user who owns it, or by `systemctl` if it is a service"
               : "";
}

static int fail_with(const char *word, const char *path, int error)
{
    printf("%s\n", word);
    fflush(stdout);
    fprintf(stderr, "%s: %s%s\n", path, strerror(error), advise(error));
    return 1;
}

/* log_end: where the log ended before the start. */
static int fail_to_start(const char *log_path, off_t log_end)
{
    char *reason = log_file_last_error(log_path, log_end);
    printf("FAILED TO START\n");
    fflush(stdout);
    if (reason) {
        fprintf(stderr, "%s\n", reason);
    }
    fprintf(stderr, "Its log is %s\n", log_path);
    free(reason);
    return 1;
}

static char *start_option(const char *name, const char *value)
{
    return value ? xasprintf("--%s=%s", name, value) : NULL;
}

/* In the child: becomes the server, detached from the terminal. */
_Noreturn static void become_server(const struct control *c, int log_fd, int ready_fd)
{
    char fd_text[16];
    snprintf(fd_text, sizeof(fd_text), "%d", ready_fd);
    char *ready = start_option("ready-fd", fd_text);
    char *level = start_option("log-level", c->log_level);
    char *argv[] = {
        (char *)c->program, (char *)"start-foreground", (char *)c->config_path, ready, level, NULL
    };
    int null_fd = open("/dev/null", O_RDONLY);
    setsid();
    /* Who waits for the end of a pipe that we happened to inherit must not wait for the server. */
    close_range(STDERR_FILENO + 1, UINT_MAX, CLOSE_RANGE_CLOEXEC);
    if (null_fd >= 0 && dup2(null_fd, STDIN_FILENO) >= 0 && dup2(log_fd, STDOUT_FILENO) >= 0 &&
        dup2(log_fd, STDERR_FILENO) >= 0 && fcntl(ready_fd, F_SETFD, 0) == 0) {
        execv(c->program, argv);
        fprintf(stderr, "cannot execute %s: %s\n", c->program, strerror(errno));
    }
    _exit(127);
}

/* Whether the server said that it is ready, or at least still lives when the time is up. */
static bool wait_until_ready(int fd)
{
    struct pollfd ready = { .fd = fd, .events = POLLIN };
    int64_t deadline_ms = clock_now_ms() + START_WAIT_MS;
    int64_t left_ms;
    while ((left_ms = deadline_ms - clock_now_ms()) > 0) {
        int count = poll(&ready, 1, (int)left_ms);
        if (count > 0) {
            char line[64];
            return read(fd, line, sizeof(line)) > 0;
        }
        if (count < 0 && errno != EINTR) {
            break;
        }
    }
    return true;
}

/* Lock held, nobody runs. */
static int start_server(const struct control *c, const struct files *files)
{
    int log_fd = open(files->log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    if (log_fd < 0) {
        return fail_with("SERVER DID NOT START", files->log_path, errno);
    }
    (void)owner_inherit(files->log_path);
    int ready[2];
    if (pipe2(ready, O_CLOEXEC) < 0) {
        close(log_fd);
        return fail_with("SERVER DID NOT START", "pipe", errno);
    }
    fflush(stdout);
    off_t log_end = lseek(log_fd, 0, SEEK_END);
    pid_t pid = fork();
    if (pid == 0) {
        become_server(c, log_fd, ready[1]);
    }
    int fork_error = errno;
    close(log_fd);
    close(ready[1]);
    int status = 0;
    if (pid < 0) {
        status = fail_with("SERVER DID NOT START", "fork", fork_error);
    } else if ((status = instance_write_pid(files->pid_path, pid)) < 0) {
        kill(pid, SIGTERM);
        status = fail_with("FAILED TO WRITE PID", files->pid_path, -status);
    } else if (!wait_until_ready(ready[0])) {
        waitpid(pid, NULL, 0);
        status = fail_to_start(files->log_path, log_end);
    } else {
        printf("STARTED\n");
    }
    close(ready[0]);
    return status;
}

/* 0 or -errno. */
static int lock_pid_file(struct files *files)
{
    int status = make_parent(files->pid_path);
    if (status < 0) {
        return status;
    }
    files->lock_fd = open(files->pid_path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (files->lock_fd < 0 || flock(files->lock_fd, LOCK_EX) < 0) {
        return -errno;
    }
    (void)owner_inherit(files->pid_path);
    return 0;
}

int control_start(const struct control *c)
{
    struct files files;
    files_init(&files, c->cfg);
    printf("Starting zookeeper ... ");
    int status = lock_pid_file(&files);
    if (status < 0) {
        status = fail_with("FAILED TO WRITE PID", files.pid_path, -status);
    } else {
        pid_t running = instance_running_pid(files.pid_path);
        if (running > 0 && process_uses(c->cfg, running)) {
            printf("already running as process %d.\n", (int)running);
            status = 1;
        } else if ((status = make_parent(files.log_path)) < 0) {
            status = fail_with("SERVER DID NOT START", files.log_path, -status);
        } else if ((status = start_server(c, &files)) != 0) {
            unlink(files.pid_path);
        }
    }
    files_fini(&files);
    return status;
}

/* Waits for the end of a process that need not be a child. */
static bool ends_within(int pid_fd, int wait_ms)
{
    struct pollfd end = { .fd = pid_fd, .events = POLLIN };
    int count;
    do {
        count = poll(&end, 1, wait_ms);
    } while (count < 0 && errno == EINTR);
    return count > 0;
}

/* 0 or -errno. */
static int end_process(pid_t pid)
{
    int fd = sys_pidfd_open(pid);
    int err = fd < 0 || sys_pidfd_send_signal(fd, SIGTERM) < 0 ? -errno : 0;
    if (err == 0 && !ends_within(fd, STOP_WAIT_MS)) {
        sys_pidfd_send_signal(fd, SIGKILL);
        err = ends_within(fd, KILL_WAIT_MS) ? 0 : -EBUSY;
    }
    if (fd >= 0) {
        close(fd);
    }
    return err == -ESRCH ? 0 : err;
}

static int fail_without_pidfd(pid_t pid)
{
    char *cause = missing_syscall_explain(SYSCALL_PIDFD_OPEN, ENOSYS);
    printf("FAILED TO STOP\n");
    fflush(stdout);
    fprintf(stderr, "Stop the server with `kill %d`, because %s\n", (int)pid, cause);
    free(cause);
    return 1;
}

/* There is no pid file of this server: says who serves in spite of that, as far as can be seen. */
static void tell_of_others(const struct control *c)
{
    struct probe_target target;
    pid_t pid = process_find(c->cfg);
    if (pid > 0) {
        fprintf(stderr,
                "But process %d uses %s. Stop it as it was started: `systemctl stop "
                "zkserver` if it is a service, else `kill %d`\n",
                (int)pid, c->cfg->data_dir, (int)pid);
    } else if (process_is_hidden(c->cfg)) {
        fprintf(stderr, "But a server in another PID namespace uses %s. Stop it there\n",
                c->cfg->data_dir);
    } else if (process_answers(c->cfg) && probe_find(c->cfg, &target)) {
        fprintf(stderr,
                "But a server answers at port %d. Stop it as it was started: with its own zoo.cfg, "
                "or, if "
                "it is Apache's, by `systemctl stop zookeeper`\n",
                target.port);
    }
}

/* As instance_running_pid, but 0 if the number has gone to another program. */
static pid_t read_server_pid(const struct control *c, const struct files *files)
{
    pid_t pid = instance_running_pid(files->pid_path);
    return pid > 0 && !process_uses(c->cfg, pid) && !process_is_server(pid) ? 0 : pid;
}

int control_stop(const struct control *c)
{
    struct files files;
    files_init(&files, c->cfg);
    int status = 0;
    pid_t pid = read_server_pid(c, &files);
    if (pid == 0) {
        /* A start holds the lock until its server runs. */
        files.lock_fd = open(files.pid_path, O_RDONLY | O_CLOEXEC);
        if (files.lock_fd >= 0 && flock(files.lock_fd, LOCK_EX) == 0) {
            pid = read_server_pid(c, &files);
        }
    }
    printf("Stopping zookeeper ... ");
    fflush(stdout);
    if (access(files.pid_path, F_OK) < 0 && errno == ENOENT) {
        printf("no zookeeper to stop (could not find file %s)\n", files.pid_path);
        fflush(stdout);
        tell_of_others(c);
    } else if (pid > 0 && !process_uses(c->cfg, pid)) {
        printf("no zookeeper to stop (process %d in %s does not use %s)\n", (int)pid,
               files.pid_path, c->cfg->data_dir);
        fflush(stdout);
        tell_of_others(c);
    } else if (pid == 0 &&
               (process_find(c->cfg) > 0 || process_is_hidden(c->cfg) || process_answers(c->cfg))) {
        printf("no zookeeper to stop (%s is stale)\n", files.pid_path);
        fflush(stdout);
        tell_of_others(c);
    } else {
        int err = pid > 0 ? end_process(pid) : pid;
        if (pid > 0 && err == -ENOSYS) {
            status = fail_without_pidfd(pid);
        } else if (err < 0) {
            status = fail_with("FAILED TO STOP", files.pid_path, -err);
        } else {
            unlink(files.pid_path);
            printf("STOPPED\n");
        }
    }
    files_fini(&files);
    return status;
}

int control_restart(const struct control *c)
{
    int status = control_stop(c);
    return status == 0 ? control_start(c) : status;
}

/* Asks through the control socket, or at the client port if there is none that this user may open. 0: text is the
 * mode; -EREMOTEIO: text says why the server does not serve; or another -errno. */
static int ask_mode(const struct control *c, char text[CONTROL_LINE_BYTES_MAX])
{
    int fd = control_socket_send(c->cfg->data_dir, "status");
    if (fd < 0) {
        struct probe_target target;
        return probe_find(c->cfg, &target) ? probe_mode(&target, text, CONTROL_LINE_BYTES_MAX) : fd;
    }
    int err = control_socket_receive(fd, STATUS_WAIT_MS, text);
    close(fd);
    return err;
}

/* Whether somebody else leads when the time is up, at the latest. */
static bool wait_until_yielded(const struct control *c)
{
    int64_t deadline_ms = clock_now_ms() + YIELD_WAIT_MS;
    char mode[CONTROL_LINE_BYTES_MAX];
    do {
        if (ask_mode(c, mode) == 0 && strcmp(mode, "leader") != 0) {
            return true;
        }
        poll(NULL, 0, YIELD_POLL_MS);
    } while (clock_now_ms() < deadline_ms);
    return false;
}

int control_yield(const struct control *c)
{
    char mode[CONTROL_LINE_BYTES_MAX];
    int status = 1;
    pid_t pid = process_find(c->cfg);
    printf("Yielding the lead ... ");
    fflush(stdout);
    if (pid <= 0) {
        printf("no zookeeper to ask\n");
    } else if (ask_mode(c, mode) != 0) {
        printf("it does not lead (mode: unknown)\n");
    } else if (strcmp(mode, "leader") != 0) {
        printf("it does not lead (mode: %s)\n", mode);
    } else if (process_signal(pid, SIGUSR1) != 0) {
        printf("FAILED: process %d is not a zkserver, or not yours\n", (int)pid);
    } else if (wait_until_yielded(c)) {
        printf("YIELDED\n");
        status = 0;
    } else {
        printf("FAILED: it still leads\n");
    }
    return status;
}

/* Nobody has told us a mode. */
static void tell_why_silent(const struct control *c)
{
    pid_t pid = process_find(c->cfg);
    if (pid > 0) {
        fprintf(stderr,
                "Process %d runs, but does not serve: it has no quorum yet, or is loading its "
                "data. See its log\n",
                (int)pid);
    } else {
        char *path = shell_quote(c->config_path);
        fprintf(stderr, "Start it with `zkserver start %s`\n", path);
        free(path);
    }
}

int control_status(const struct control *c)
{
    struct probe_target target;
    if (!probe_find(c->cfg, &target)) {
        printf("Client port not found in the configuration.\n");
        return 1;
    }
    printf("Client port found: %d. Client address: %s. Client SSL: %s.\n", target.port, target.host,
           target.tls ? "true" : "false");
    fflush(stdout);
    char mode[CONTROL_LINE_BYTES_MAX];
    int err = ask_mode(c, mode);
    if (err != 0) {
        printf("Error contacting service. It is probably not running.\n");
        fflush(stdout);
        if (err == -EREMOTEIO) {
            fprintf(stderr, "The server runs, but does not serve: %s\n", mode);
        } else {
            tell_why_silent(c);
        }
        return 1;
    }
    printf("Mode: %s\n", mode);
    return 0;
}

int control_print_command(const struct control *c)
{
    struct files files;
    files_init(&files, c->cfg);
    printf("\"%s\" start-foreground \"%s\" >> \"%s\" 2>&1 < /dev/null\n", c->program,
           c->config_path, files.log_path);
    files_fini(&files);
    return 0;
}
