/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/child.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "ctl/core/words.h"
#include "ctl/ctl.h"
#include "ctl/files.h"
#include "ctl/say.h"
#include "ctl/signals.h"

enum { ERROR_TAIL_BYTES = 800, KILL_WAIT_MS = 1000 };

static struct list children = { &children, &children };
static pid_t home_group; /* of the first zkfsctl process */

/* When the parent dies, the kernel closes one end first, which signals the owner of the other. */
static void arm_tripwire(const struct child *c)
{
    for (int i = 0; i < 2; i++) {
        fcntl(c->tripwire[i], F_SETOWN, -getpid());
        fcntl(c->tripwire[i], F_SETSIG, SIGKILL);
        fcntl(c->tripwire[i], F_SETFL, O_ASYNC);
    }
}

static void close_tripwire(const struct child *c)
{
    files_close(c->tripwire[0]);
    files_close(c->tripwire[1]);
}

int child_fork(struct child *c, bool outlives_parent)
{
    *c = (struct child){ .status = CHILD_RUNNING, .tripwire = { -1, -1 } };
    if (!home_group) {
        home_group = getpgrp();
    }
    if (!outlives_parent && pipe2(c->tripwire, O_CLOEXEC) != 0) {
        return -errno;
    }
    c->pid = signals_fork();
    if (c->pid < 0) {
        int err = -errno;
        close_tripwire(c);
        return err;
    }
    setpgid(c->pid, 0); /* in both processes, since either may run first */
    if (c->pid > 0) {
        list_push_back(&children, &c->link);
        return 1;
    }
    if (!outlives_parent) {
        arm_tripwire(c);
        close_tripwire(c);
    }
    list_for_each (i, &children) {
        close_tripwire(list_entry(i, struct child, link));
    }
    list_init(&children);
    return 0;
}

int child_start(struct child *c, char *const *argv, const int fds[3])
{
    int forked = child_fork(c, false);
    if (forked != 0) {
        return forked < 0 ? forked : 0;
    }
    for (int i = 0; i < 3; i++) {
        if (fds[i] >= 0) {
            dup2(fds[i], i);
        }
    }
    signals_unblock();
    execvp(argv[0], argv);
    int err = -errno;
    say("cannot run %s: %s", argv[0], say_reason(err));
    _exit(err == -ENOENT ? CTL_EXIT_NOT_FOUND : CTL_EXIT_CANNOT_RUN);
}

/* Returns whether the first group had the terminal. */
static bool pass_terminal(pid_t from, pid_t to)
{
    int tty = open("/dev/tty", O_RDWR | O_CLOEXEC);
    bool is_passed = tty >= 0 && tcgetpgrp(tty) == from;
    if (is_passed) {
        sighandler_t before = signal(SIGTTOU, SIG_IGN);
        tcsetpgrp(tty, to);
        signal(SIGTTOU, before);
    }
    files_close(tty);
    return is_passed;
}

static void note_status(struct child *c, int status)
{
    if (WIFEXITED(status)) {
        c->status = WEXITSTATUS(status);
    } else if (WIFSIGNALED(status)) {
        c->status = CTL_EXIT_SIGNAL + WTERMSIG(status);
    } else if (WSTOPSIG(status) == SIGTSTP) {
        child_signal(c, SIGCONT); /* the shell does not see the child, so it could not resume it */
    } else if (WSTOPSIG(status) != SIGSTOP && pass_terminal(home_group, c->pid)) {
        c->has_terminal = true;
        child_signal(c, SIGCONT);
    }
}

void child_reap(void)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0;) {
        list_for_each (i, &children) {
            struct child *c = list_entry(i, struct child, link);
            if (c->pid == pid) {
                note_status(c, status);
            }
        }
    }
}

bool child_wait(struct child *c, int64_t deadline_ms)
{
    for (child_reap(); c->status == CHILD_RUNNING && clock_boot_ms() < deadline_ms; child_reap()) {
        signals_poll(NULL, 0, deadline_ms);
    }
    return c->status != CHILD_RUNNING;
}

bool child_signal(const struct child *c, int number)
{
    return kill(-c->pid, number) == 0 || errno != ESRCH;
}

void child_release(struct child *c)
{
    for (int i = 0; i < 2 && c->tripwire[i] >= 0; i++) {
        fcntl(c->tripwire[i], F_SETFL, 0);
    }
    close_tripwire(c);
    list_remove(&c->link);
    if (c->has_terminal) {
        pass_terminal(c->pid, home_group);
    }
}

static int check_executable(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0 || access(path, X_OK) != 0) {
        return -errno;
    }
    return S_ISREG(st.st_mode) ? 0 : -EACCES;
}

int child_check_program(const char *program)
{
    int err = -ENOENT;
    if (strchr(program, '/')) {
        err = check_executable(program);
    } else {
        const char *search = getenv("PATH");
        char *dirs = xstrdup(search ? search : "/bin:/usr/bin");
        char *rest = dirs;
        for (const char *dir; err && (dir = strsep(&rest, ":")) != NULL;) {
            char *path = xasprintf("%s/%s", dir[0] ? dir : ".", program);
            if (check_executable(path) == 0) {
                err = 0;
            }
            free(path);
        }
        free(dirs);
    }
    if (!err) {
        return 0;
    }
    say_cannot("run", program, err);
    return err == -ENOENT ? CTL_EXIT_NOT_FOUND : CTL_EXIT_CANNOT_RUN;
}

/* ---- a command with a timeout ------------------------------------------------------------------------------------------ */

/* Appends what the pipe holds, at most its capacity. Closes it at its end. */
static void drain(struct pollfd *pipe, struct buf *out, bool is_printed)
{
    enum { PIPE_BYTES = 1 << 20 };
    if (pipe->fd < 0) {
        return;
    }
    uint8_t *at = buf_reserve(out, PIPE_BYTES);
    ssize_t count = read(pipe->fd, at, PIPE_BYTES);
    if (count > 0) {
        out->len += (size_t)count;
        if (is_printed) {
            (void)files_write(STDERR_FILENO, at, (size_t)count);
        }
    } else if (count == 0) {
        close(pipe->fd);
        pipe->fd = -1;
    }
}

/* A daemon that the command started may still write to the pipe, and would die of SIGPIPE without a reader. */
static void relay_rest(int fd)
{
    struct pollfd pipe = { .fd = fd, .events = POLLIN };
    bool has_writer = fd >= 0 && (poll(&pipe, 1, 0) <= 0 || !(pipe.revents & POLLHUP));
    if (has_writer && signals_fork() == 0) {
        setpgid(0, 0);
        dup2(fd, STDIN_FILENO);
        close(STDOUT_FILENO);
        if (syscall(SYS_close_range, 3, ~0U, 0) != 0) {
            for (int i = 3; i < 1024; i++) {
                close(i);
            }
        }
        fcntl(STDIN_FILENO, F_SETFL, 0);
        signal(SIGPIPE, SIG_IGN);
        signals_unblock();
        char bytes[4096];
        for (ssize_t count; (count = read(STDIN_FILENO, bytes, sizeof(bytes))) > 0;) {
            (void)files_write(STDERR_FILENO, bytes, (size_t)count);
        }
        _exit(0);
    }
    files_close(fd);
}

static int open_pipe(struct pollfd *reader, int *writer)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return -errno;
    }
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    reader->fd = ends[0];
    *writer = ends[1];
    return 0;
}

/* pipes gets the read ends: of the collected output, and of the errors. */
static int start_job(struct child *c, const struct child_job *job, struct pollfd pipes[2])
{
    char sh[] = "/bin/sh";
    char dash_c[] = "-c";
    char *const script[] = { sh, dash_c, (char *)job->script, NULL };
    int fds[3] = { files_open_memory(job->input), -1, -1 };
    int err = fds[0] < 0 ? fds[0] : open_pipe(&pipes[1], &fds[2]);
    if (!err && job->output) {
        err = open_pipe(&pipes[0], &fds[1]);
    } else if (!err && !job->is_relayed) {
        fds[1] = fcntl(fds[2], F_DUPFD_CLOEXEC, 3);
    }
    if (!err) {
        err = child_start(c, job->script ? script : job->argv, fds);
    }
    for (int i = 0; i < 3; i++) {
        files_close(fds[i]);
    }
    return err;
}

/* Collects output until the child ends. Returns why it must be killed instead, or NULL. */
static const char *collect(struct child *c, const struct child_job *job, struct pollfd pipes[2],
                           struct buf *errors)
{
    int64_t deadline_ms = signals_after(job->timeout_ms);
    for (;;) {
        signals_poll(pipes, 2, deadline_ms);
        child_reap();
        drain(&pipes[0], job->output, false);
        drain(&pipes[1], errors, job->is_relayed);
        if (buf_readable(errors) > ERROR_TAIL_BYTES) {
            buf_consume(errors, buf_readable(errors) - ERROR_TAIL_BYTES);
        }
        if (job->output && buf_readable(job->output) > CHILD_OUTPUT_BYTES_MAX) {
            return "printed more than 64 MiB";
        }
        if (c->status != CHILD_RUNNING) {
            return NULL;
        }
        if (clock_boot_ms() >= deadline_ms) {
            return "timed out";
        }
        if (job->is_abandonable && signals_stop()) {
            return "was interrupted";
        }
    }
}

char *child_run(const struct child_job *job)
{
    struct child c;
    struct pollfd pipes[2] = { { .fd = -1, .events = POLLIN }, { .fd = -1, .events = POLLIN } };
    struct buf errors = BUF_EMPTY;
    struct buf failure = BUF_EMPTY;
    int err = start_job(&c, job, pipes);
    if (err) {
        buf_printf(&failure, "%s cannot start: %s", job->role, say_reason(err));
    } else {
        const char *cause = collect(&c, job, pipes, &errors);
        if (cause) {
            child_signal(&c, SIGKILL);
            child_wait(&c, signals_after(KILL_WAIT_MS));
            buf_printf(&failure, "%s %s", job->role, cause);
        } else if (c.status != 0) {
            buf_printf(&failure, "%s exited with status %d", job->role, c.status);
        }
        child_release(&c);
    }
    files_close(pipes[0].fd);
    relay_rest(pipes[1].fd);
    while (buf_readable(&errors) > 0 && errors.data[errors.len - 1] == '\n') {
        errors.len--;
    }
    if (buf_readable(&failure) > 0 && buf_readable(&errors) > 0) {
        buf_append_str(&failure, ": ");
        words_escape(&failure, buf_head(&errors), buf_readable(&errors), WORDS_TERMINAL);
    }
    buf_fini(&errors);
    return buf_readable(&failure) > 0 ? buf_take_str(&failure) : NULL;
}
