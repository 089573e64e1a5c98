/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/supervise/script.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/clock.h"
#include "ctl/base/error_stream.h"
#include "ctl/base/files.h"
#include "ctl/base/program.h"
#include "ctl/base/say.h"
#include "ctl/base/signals.h"
#include "ctl/base/turn_timer.h"
#include "ctl/base/watchdog.h"
#include "ctl/core/words.h"

enum { ERROR_TAIL_BYTES = 800, RELOAD_PIPE_BYTES = 128 << 10 };

/* Appends the data that is available in the pipe to `out`, with a single read. Closes the pipe at
 * end of file. */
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
            error_stream_write(at, (size_t)count);
        }
    } else if (count == 0) {
        close(pipe->fd);
        pipe->fd = -1;
    }
}

/* Closes the pipe. If it still has a writer, first forks a process that copies the remaining data
 * to standard error. A daemon that the command started would otherwise die of SIGPIPE. */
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

/* Returns true if a reload's standard output must go through error_stream_write, so that a failure
 * of the log cannot fail the reload. That is so if both streams are one log, or if its reader is
 * gone. */
static bool must_relay_output(void)
{
    struct stat out;
    struct stat errors;
    struct pollfd hangup = { .fd = STDOUT_FILENO };
    return poll(&hangup, 1, 0) > 0 ||
           (fstat(STDOUT_FILENO, &out) == 0 && fstat(STDERR_FILENO, &errors) == 0 &&
            !isatty(STDOUT_FILENO) && out.st_dev == errors.st_dev && out.st_ino == errors.st_ino);
}

/* Starts the job. pipes[0] receives the read end of its standard output, if that is collected or
 * relayed, and pipes[1] the read end of its standard error. */
static int start_job(struct command *c, const struct script_job *job, struct pollfd pipes[2])
{
    char sh[] = "/bin/sh";
    char dash_c[] = "-c";
    char *const script[] = { sh, dash_c, (char *)job->script, NULL };
    struct command_job command = { .kind = job->kind,
                                   .name = job->role,
                                   .argv = job->script ? script : job->argv,
                                   .fds = { files_open_memory(job->input), -1, -1 },
                                   .timeout_ms = job->timeout_ms };
    int *fds = command.fds;
    int err = fds[0] < 0 ? fds[0] : open_pipe(&pipes[1], &fds[2]);
    if (!err && (job->output || (job->kind == COMMAND_RELOAD && must_relay_output()))) {
        err = open_pipe(&pipes[0], &fds[1]);
    } else if (!err && job->kind != COMMAND_RELOAD) {
        fds[1] = fcntl(fds[2], F_DUPFD_CLOEXEC, 3);
    }
    /* A socket holds less of error_stream_write's small pieces than of large writes. The larger
     * pipes make up for that, so that a slow reader does not make the reload time out. */
    for (int i = 1; i < 3; i++) {
        if (job->kind == COMMAND_RELOAD && fds[i] >= 0) {
            files_grow_pipe(fds[i], RELOAD_PIPE_BYTES);
        }
    }
    if (!err) {
        err = command_start(c, &command);
    }
    for (int i = 0; i < 3; i++) {
        files_close(fds[i]);
    }
    return err;
}

/* Collects the command's output until command_step returns false. Returns the reason why zkfsctl
 * terminated the command, or NULL. */
static const char *collect(struct command *c, const struct script_job *job, struct pollfd pipes[2],
                           struct buf *errors)
{
    const struct script_interrupt *interrupt = job->interrupt;
    const char *cause = NULL;
    for (bool is_waiting = true; is_waiting;) {
        struct pollfd fds[] = {
            pipes[0], pipes[1], { .fd = interrupt && !cause ? interrupt->fd : -1, .events = POLLIN }
        };
        turn_timer_expect(ending_deadline(&c->ending));
        command_poll(c, fds, 3, CTL_NEVER);
        bool is_interrupted = (interrupt && fds[2].revents && interrupt->is_due(interrupt->arg)) ||
                              (job->kind == COMMAND_HEALTH && signals_stop());
        is_waiting = command_step(c);
        struct buf relayed = BUF_EMPTY;
        drain(&pipes[0], job->output ? job->output : &relayed, !job->output);
        buf_fini(&relayed);
        drain(&pipes[1], errors, job->kind == COMMAND_RELOAD);
        if (buf_readable(errors) > ERROR_TAIL_BYTES) {
            buf_consume(errors, buf_readable(errors) - ERROR_TAIL_BYTES);
        }
        if (job->output && buf_readable(job->output) > SCRIPT_OUTPUT_BYTES_MAX) {
            cause = "printed more than 64 MiB";
            buf_reset(job->output);
        } else if (is_waiting && is_interrupted) {
            cause = "was interrupted";
        }
        if (cause) {
            ending_begin(&c->ending, ENDING_BY_CALLER, clock_boot_ms());
        }
    }
    return c->ending.cause == ENDING_BY_TIMEOUT ? "timed out" : cause;
}

char *script_run(const struct script_job *job, bool *has_survivor)
{
    struct command c;
    struct pollfd pipes[2] = { { .fd = -1, .events = POLLIN }, { .fd = -1, .events = POLLIN } };
    struct buf errors = BUF_EMPTY;
    struct buf failure = BUF_EMPTY;
    watchdog_set(CTL_NEVER);
    turn_timer_expect(signals_after(job->timeout_ms));
    int err = start_job(&c, job, pipes);
    if (err) {
        buf_printf(&failure, "%s cannot start: %s", job->role, say_reason(err));
    } else {
        const char *cause = collect(&c, job, pipes, &errors);
        struct command_result result = command_finish(&c);
        signals_share_keyboard(result.keyboard_signal);
        if (cause) {
            buf_printf(&failure, "%s %s", job->role, cause);
        } else if (result.status != 0) {
            buf_printf(&failure, "%s exited with status %d", job->role, result.status);
        }
        if (result.has_survivor) {
            buf_append_str(&failure, ", and a process of it that cannot be killed still runs");
        }
        if (result.has_survivor && has_survivor) {
            *has_survivor = true;
        }
    }
    turn_timer_expect(CTL_NEVER);
    (job->output ? files_close : relay_rest)(pipes[0].fd);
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
