/* SPDX-License-Identifier: Apache-2.0 */
#include "mountd/successor.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/buf.h"
#include "common/clock.h"
#include "common/hosts.h"
#include "common/log.h"
#include "common/shell_quote.h"
#include "common/syscalls.h"
#include "common/xalloc.h"
#include "fusefs/fusefs.h"
#include "mountd/daemonise.h"
#include "mountd/embedded.h"
#include "mountd/find_program.h"
#include "mountd/guard.h"
#include "mountd/holder.h"
#include "mountd/mountpoint.h"
#include "mountd/path_options.h"
#include "mountd/options.h"
#include "mountd/remount.h"

#define MODULE "takeover"

enum {
    RELEASE_MS = 5000,
    /* The minimum deadline for each stage of a takeover. A new daemon is killed if it misses the
     * deadline, so a shorter takeover_timeout= would kill healthy daemons on a busy host. */
    STEP_MS_MIN = 3000,
    /* The minimum timeout for the test connection before a takeover, unless the session timeout is
     * even shorter. mount_timeout= alone may be too short to skip one dead server and reach the
     * next. */
    TRIAL_MS_MIN = 10000,
    /* The longest wait for the old daemon to exit. The old daemon's guard process (guard.h) kills
     * the daemon if it is still running after 15 s. */
    VACANCY_MS = 30000,
    LEAVING_MS = 10000, /* the longest time that a daemon needs to hand over and exit */
    VACANCY_CHECK_MS = 200,
    /* The assumed speed of reading the saved state. Even a busy host is much faster. */
    STATE_BYTES_PER_MS = 2000,
};

char *successor_name_ensemble(const struct mountd_options *o)
{
    if (!o->is_embedded) {
        return xstrdup(o->fs.hosts);
    }
    char *dir = embedded_choose_dir(o->embedded_dir);
    char *name = xasprintf("embedded:%s", dir != NULL ? dir : "");
    free(dir);
    return name;
}

void successor_release(struct holder_fds *fds)
{
    int connection = fds->fd[HOLDER_CONNECTION];
    if (connection >= 0 && holder_say(connection, HOLDER_RELEASE)) {
        while (holder_hear(connection, RELEASE_MS) != HOLDER_NONE) {
        }
    }
    holder_close(fds);
}

/* Appends a space and the text in `word`, quoted for the shell, and empties `word`. */
static void print_word(struct buf *word, struct buf *out)
{
    char *text = buf_take_str(word);
    char *quoted = shell_quote(text);
    buf_printf(out, " %s", quoted);
    free(quoted);
    free(text);
}

/* Appends the options that zkcli needs to log in as the mount does. */
static void print_login_options(const struct fusefs_options *o, struct buf *out)
{
    struct buf all = BUF_EMPTY;
    fusefs_options_print(o, &all);
    char *lines = buf_take_str(&all);
    char *rest = NULL;
    for (char *line = strtok_r(lines, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        const char *value = strchr(line, '=');
        if (!value || fnmatch("@(auth_file|jaas|kerberos*|tls*)=!(|false)", line, FNM_EXTMATCH)) {
            continue;
        }
        const char *end = strcmp(value, "=true") == 0 ? value : line + strlen(line);
        struct buf word = BUF_EMPTY;
        for (const char *at = line; at < end; at++) {
            buf_printf(&word, "%s%c", *at == ',' || *at == '\\' ? "\\" : "", *at);
        }
        buf_append_str(out, " -o");
        print_word(&word, out);
    }
    free(lines);
}

/* Returns an error message for a missing chroot, with a zkcli command that creates it. The command
 * includes the mount's ACL, because otherwise any client could replace the files at the top of the
 * subtree. */
static char *describe_missing_chroot(const struct fusefs_options *o)
{
    const char *hosts = o->shown_hosts;
    const char *chroot = hosts_chroot(hosts);
    struct buf text = BUF_EMPTY;
    buf_printf(&text, "%s: the path does not exist in the ensemble; %screate it with ", hosts,
               hosts_warning(hosts) != NULL ? "if the comma is part of it, " : "");
    struct buf word = BUF_EMPTY;
    buf_append_str(&text, "`zkcli -server");
    buf_append(&word, hosts, (size_t)(chroot - hosts));
    print_word(&word, &text);
    print_login_options(o, &text);
    buf_append_str(&text, " create");
    buf_append_str(&word, chroot);
    print_word(&word, &text);
    if (o->acl != NULL) {
        buf_append_str(&text, " ''");
        for (const char *at = o->acl; *at != '\0'; at++) {
            buf_append(&word, *at == '\n' ? "," : at, 1);
        }
        print_word(&word, &text);
    }
    buf_append_str(&text, "`");
    return buf_take_str(&text);
}

char *successor_describe_connect_error(const struct fusefs_options *o, int err, int timeout_ms,
                                       const char *trouble)
{
    const char *hosts = o->shown_hosts;
    switch (err) {
    case -ETIMEDOUT:
        return xasprintf("no server of %s answered within %d ms%s%s%s; is the address right, and "
                         "does a server run there?",
                         hosts, timeout_ms, *trouble ? " (" : "", trouble, *trouble ? ")" : "");
    case -ENOENT:
        return describe_missing_chroot(o);
    case -EACCES:
        return xasprintf("%s: the ensemble refuses this identity; auth_file= is missing, or has a "
                         "scheme that no server knows, or wrong credentials",
                         hosts);
    default:
        return xasprintf("cannot connect to %s: %s", hosts, strerror(-err));
    }
}

static void extend_deadline(const struct successor *s, int extra_ms)
{
    int timeout_ms = s->options->takeover_timeout_ms;
    guard_set_deadline(s->guard, (timeout_ms > STEP_MS_MIN ? timeout_ms : STEP_MS_MIN) + extra_ms);
}

void successor_begin_step(const struct successor *s, const char *name, int extra_ms)
{
    extend_deadline(s, extra_ms);
    log_debug(MODULE, "step: %s", name);
}

int successor_state_ms(int state_fd)
{
    struct stat state;
    return fstat(state_fd, &state) == 0 ? (int)(state.st_blocks * 512 / STATE_BYTES_PER_MS) : 0;
}

/* ---- checks before a takeover: each returns the reason for a refusal, or NULL ---------------- */

static void warn_of_dropped_acl(const struct successor *s, int state_fd)
{
    char *settings = s->options->fs.acl == NULL ? fusefs_read_settings(state_fd) : NULL;
    if (settings != NULL && strstr(settings, "\nacl=") && !strstr(settings, "\nacl=\n")) {
        fprintf(stderr,
                "%szkfs: the running daemon has acl=; without it every client may read and "
                "change new files\n",
                log_priority(LOG_WARN));
    }
    free(settings);
}

/* Returns the mount flags that are in effect, for the caller to free, or NULL if they are unknown.
 * The mount table alone is not reliable: it does not show ro for an ordinary user's mount, or in a
 * mount namespace to which the mount was propagated. */
static char *find_flags(const struct successor *s, int state_fd)
{
    char *shown = geteuid() == 0 ? remount_find_in_table("/proc/self/mounts", s->mountpoint) : NULL;
    if (shown == NULL || !fusefs_is_read_only(state_fd)) {
        return shown;
    }
    char *flags = xasprintf("%s,ro", shown);
    free(shown);
    return flags;
}

static char *check_header(const struct successor *s, int state_fd, bool is_served)
{
    char *shown = find_flags(s, state_fd);
    char *obstacle = fusefs_check_state(state_fd, &s->options->fs, s->ensemble, shown);
    const char *lifted =
        is_served && shown != NULL ? remount_find_lifted(&s->options->fs, shown) : NULL;
    if (obstacle == NULL && lifted != NULL) {
        obstacle = xasprintf("a remount has lifted %s; remount with it, or leave it out", lifted);
    }
    free(shown);
    return obstacle;
}

static void *wait_for_lock(void *lock)
{
    pthread_mutex_lock(lock);
    pthread_mutex_unlock(lock);
    return NULL;
}

/* Checks that this process can create as many threads and descriptors as a daemon needs, by
 * creating and then releasing them. */
static char *check_resources(void)
{
    /* THREADS leaves out the two couriers (fusefs/runtime/courier.h), because those of the running
     * daemon already count towards the same limit. */
    enum { THREADS = 14, DESCRIPTORS = 32 };
    pthread_t threads[THREADS];
    int fds[DESCRIPTORS];
    int thread_count = 0;
    int fd_count = 0;
    pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&lock);
    while (thread_count < THREADS &&
           pthread_create(&threads[thread_count], NULL, wait_for_lock, &lock) == 0) {
        thread_count++;
    }
    while (fd_count < DESCRIPTORS &&
           (fds[fd_count] = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0)) >= 0) {
        fd_count++;
    }
    pthread_mutex_unlock(&lock);
    for (int i = 0; i < thread_count; i++) {
        pthread_join(threads[i], NULL);
    }
    for (int i = 0; i < fd_count; i++) {
        close(fds[i]);
    }
    if (thread_count < THREADS || fd_count < DESCRIPTORS) {
        return xasprintf("this process's limits leave too few %s",
                         thread_count < THREADS ? "threads" : "descriptors");
    }
    return NULL;
}

/* Checks that the new daemon needs no file on the mount that it is taking over. During the
 * takeover, no daemon would serve requests for such a file. */
static char *check_independence(const struct successor *s)
{
    char *error = path_options_check(s->options, s->mountpoint, START_TAKEOVER);
    if (error != NULL) {
        return error;
    }
    if (mountpoint_has_file(s->mountpoint, AT_FDCWD, "/proc/self/exe")) {
        return xstrdup("the program zkfs must be outside the mount");
    }
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (mountpoint_has_file(s->mountpoint, fd, "")) {
            return xstrdup("standard input, output and error must be outside the mount");
        }
    }
    return NULL;
}

static char *check_files(const struct successor *s)
{
    const struct mountd_options *o = s->options;
    int err = o->pid_file != NULL ? pid_file_check(o->pid_file) : 0;
    if (err != 0) {
        return xasprintf("pid_file=%s: %s", o->pid_file, strerror(-err));
    }
    err = o->log_file != NULL && !o->foreground ? daemonise_check_log(o->log_file) : 0;
    if (err != 0) {
        return xasprintf("log_file=%s: %s", o->log_file, strerror(-err));
    }
    return NULL;
}

/* Checks that the new daemon can connect to the ensemble with its options. The check also fails
 * during an outage, because the new daemon could then neither resume the session nor read the
 * cached values again. For an embedded server, the function only checks that the program zkserver
 * can be found. */
static char *check_ensemble(const struct successor *s, int state_fd)
{
    const struct mountd_options *o = s->options;
    if (o->is_embedded) {
        char *server = find_program("zkserver");
        bool is_found = server != NULL;
        free(server);
        return is_found ? NULL : xstrdup("zkserver was found neither beside zkfs nor in PATH");
    }
    int timeout_ms =
        o->fs.session_timeout_ms < TRIAL_MS_MIN ? o->fs.session_timeout_ms : TRIAL_MS_MIN;
    if (o->mount_timeout_ms > timeout_ms) {
        timeout_ms = o->mount_timeout_ms;
    }
    char *trouble = NULL;
    char *obstacle = NULL;
    int err = fusefs_try_connection(&o->fs, state_fd, timeout_ms, s->signal_fd, &trouble);
    if (err == -ETIMEDOUT) {
        obstacle = xasprintf("no server of %s answered within %d ms%s%s%s", o->fs.shown_hosts,
                             timeout_ms, *trouble ? " (" : "", trouble, *trouble ? ")" : "");
    } else if (err == -EPERM) {
        obstacle = xstrdup(trouble);
    } else if (err != 0) {
        obstacle = successor_describe_connect_error(&o->fs, err, timeout_ms, trouble);
    } else {
        warn_of_dropped_acl(s, state_fd);
    }
    free(trouble);
    return obstacle;
}

static char *check_host(const struct successor *s, int state_fd)
{
    log_debug(MODULE, "step: check the options and files");
    char *obstacle = check_header(s, state_fd, true);
    if (obstacle == NULL) {
        obstacle = check_independence(s);
    }
    if (obstacle == NULL) {
        obstacle = check_files(s);
    }
    if (obstacle == NULL) {
        obstacle = check_resources();
    }
    if (obstacle == NULL) {
        log_debug(MODULE, "step: try a connection");
        obstacle = check_ensemble(s, state_fd);
    }
    return obstacle;
}

/* Runs all checks for taking over from a running daemon, and returns the reason for a refusal, or
 * NULL. The guard process, which keeps the mount open between daemons, accepts only one new daemon
 * at a time. This function therefore disconnects from the guard during the slow checks. It then
 * reconnects, and updates *found and *fds. */
static char *check_running(const struct successor *s, enum holder_message *found,
                           struct holder_fds *fds)
{
    if (!s->options->takeover) {
        return xstrdup("another daemon was faster");
    }
    int state_fd = fds->fd[HOLDER_STATE];
    fds->fd[HOLDER_STATE] = -1;
    holder_close(fds);
    char *obstacle = check_host(s, state_fd);
    close(state_fd);
    if (obstacle != NULL) {
        return obstacle;
    }
    *found = holder_connect(s->mountpoint, fds);
    if (*found == HOLDER_NONE) {
        return xstrdup("it was unmounted meanwhile, or its guard does not answer");
    }
    successor_begin_step(s, "check the state", successor_state_ms(fds->fd[HOLDER_STATE]));
    obstacle = check_header(s, fds->fd[HOLDER_STATE], true);
    return obstacle != NULL ? obstacle
                            : fusefs_check_change(fds->fd[HOLDER_STATE], &s->options->fs);
}

/* Returns true if a takeover was requested and ZKFS_TAKEOVER=strict is set. That setting declares
 * that a supervisor will restart a crashed daemon, so the mount survives a refused takeover.
 * Without such a supervisor, a refusal would leave a dead mount. */
static bool is_strict(const struct successor *s)
{
    const char *mode = getenv("ZKFS_TAKEOVER");
    return s->options->takeover && mode != NULL && strcmp(mode, "strict") == 0;
}

/* Runs the checks for taking over a mount whose daemon has exited, if ZKFS_TAKEOVER=strict is set.
 * Returns the reason for a refusal, or NULL. Most checks run only if the options differ from the
 * old daemon's, so that a plain restart works without a reachable server. */
static char *check_vacant(const struct successor *s, enum fusefs_difference difference,
                          enum holder_message *found, struct holder_fds *fds)
{
    if (difference == FUSEFS_OTHER_ACCESS) {
        return check_running(s, found, fds);
    }
    char *obstacle = check_header(s, fds->fd[HOLDER_STATE], false);
    if (obstacle == NULL && difference == FUSEFS_OTHER_OPTIONS) {
        obstacle = fusefs_check_change(fds->fd[HOLDER_STATE], &s->options->fs);
    }
    return obstacle;
}

/* ---- taking over the mount ------------------------------------------------------------------- */

/* Waits up to timeout_ms for fd to become readable, and returns true if it does. Meanwhile the
 * function keeps extending the takeover's deadline, so that the guard process (guard.h) does not
 * kill this process as hung. */
static bool await_readable(const struct successor *s, int fd, int timeout_ms)
{
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    while (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, VACANCY_CHECK_MS) <= 0) {
        if (clock_now_ms() >= deadline_ms) {
            return false;
        }
        extend_deadline(s, 0);
    }
    return true;
}

/* Continues the takeover after the old daemon's guard process (guard.h) was killed following
 * HOLDER_TAKE. Returns true if the old daemon exits anyway and no other guard holds the mount. The
 * second check is needed because a daemon that survives its guard starts a new one, and may hand
 * the mount to a different process. */
static bool take_without_guard(const struct successor *s, struct holder_fds *fds, int daemon_fd)
{
    close(fds->fd[HOLDER_LISTENER]);
    fds->fd[HOLDER_LISTENER] = -1;
    if (daemon_fd < 0 || !await_readable(s, daemon_fd, LEAVING_MS)) {
        return false;
    }
    struct holder_fds others;
    bool is_alone = holder_connect(s->mountpoint, &others) == HOLDER_NONE;
    holder_close(&others);
    return is_alone && poll(&(struct pollfd){ .fd = fds->fd[HOLDER_DEVICE] }, 1, 0) == 0;
}

/* Returns the process's cgroup v2 control group if the group belongs to a systemd mount unit, or
 * else NULL. The caller must free the result. */
static char *find_mount_unit(pid_t pid)
{
    char *path = xasprintf("/proc/%d/cgroup", (int)pid);
    FILE *file = fopen(path, "re");
    free(path);
    if (file == NULL) {
        return NULL;
    }
    char *group = NULL;
    char *line = NULL;
    size_t size = 0;
    while (group == NULL && getline(&line, &size, file) > 0) {
        line[strcspn(line, "\n")] = '\0';
        if (fnmatch("0::/*.mount", line, 0) == 0) {
            group = xstrdup(line + strlen("0::"));
        }
    }
    free(line);
    fclose(file);
    return group;
}

/* Moves the new daemon and its two helper processes (s->guard and s->helper) into the systemd mount
 * unit of the old daemon. The new daemon starts in the control group of its launcher, such as an
 * upgrade job, and systemd would kill it together with that job. A daemon that runs in the
 * foreground is not moved. */
static void join_mount_unit(const struct successor *s, pid_t daemon)
{
    char *group = daemon > 0 && !s->options->foreground ? find_mount_unit(daemon) : NULL;
    if (group == NULL) {
        return;
    }
    char *path = xasprintf("/sys/fs/cgroup%s/cgroup.procs", group);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    const pid_t processes[] = { guard_pid(s->guard), s->helper, getpid() };
    bool has_joined = fd >= 0;
    for (size_t i = 0; has_joined && i < sizeof(processes) / sizeof(processes[0]); i++) {
        has_joined = dprintf(fd, "%d", (int)processes[i]) > 0;
    }
    if (!has_joined) {
        log_warn(MODULE, "cannot join the control group %s: %s; the mount may end with its caller",
                 group, strerror(errno));
    }
    if (fd >= 0) {
        close(fd);
    }
    free(path);
    free(group);
}

/* Requests the mount from the guard process, which keeps it open between daemons, and waits until
 * the old daemon has exited. Returns false if the mount has ended or the old daemon has not
 * exited. */
static bool take(const struct successor *s, enum holder_message found, struct holder_fds *fds)
{
    int connection = fds->fd[HOLDER_CONNECTION];
    pid_t daemon = found == HOLDER_SERVED ? fusefs_find_daemon(fds->fd[HOLDER_STATE]) : 0;
    int daemon_fd = daemon > 0 ? sys_pidfd_open(daemon) : -1;
    bool is_taken = false;
    join_mount_unit(s, daemon);
    extend_deadline(s, 0);
    if (holder_say(connection, HOLDER_TAKE)) {
        successor_begin_step(s, "wait until the daemon has left", 0);
        is_taken =
            await_readable(s, connection, VACANCY_MS) &&
            (holder_hear(connection, 0) == HOLDER_VACANT || take_without_guard(s, fds, daemon_fd));
    }
    if (daemon_fd >= 0) {
        close(daemon_fd);
    }
    return is_taken;
}

static int refuse(const struct successor *s, enum holder_message found, const char *obstacle,
                  struct holder_fds *fds)
{
    const char *outcome = "";
    if (found == HOLDER_SERVED) {
        outcome = "; its daemon keeps serving";
    } else if (found == HOLDER_VACANT && is_strict(s)) {
        outcome = "; it keeps waiting for a daemon";
    }
    log_error(MODULE, "cannot take over %s: %s%s", s->mountpoint, obstacle, outcome);
    holder_close(fds);
    return -EBUSY;
}

int successor_inherit(const struct successor *s, struct holder_fds *out)
{
    enum holder_message found = holder_connect(s->mountpoint, out);
    if (found == HOLDER_NONE) {
        return 0;
    }
    bool was_served = found == HOLDER_SERVED;
    bool may_mount_anew = !was_served;
    char *obstacle;
    if (was_served) {
        obstacle = check_running(s, &found, out);
    } else if (is_strict(s)) {
        enum fusefs_difference difference =
            fusefs_compare_options(out->fd[HOLDER_STATE], &s->options->fs);
        may_mount_anew = difference == FUSEFS_NO_STATE;
        obstacle = check_vacant(s, difference, &found, out);
    } else {
        obstacle = check_header(s, out->fd[HOLDER_STATE], false);
    }
    int err = 0;
    log_debug(MODULE, "step: commit, or refuse");
    if (poll(&(struct pollfd){ .fd = s->signal_fd, .events = POLLIN }, 1, 0) > 0) {
        refuse(s, found, "interrupted", out);
        err = -EINTR;
    } else if (obstacle != NULL && !may_mount_anew) {
        err = refuse(s, found, obstacle, out);
    } else if (obstacle != NULL) {
        log_warn(MODULE, "cannot take over %s: %s; mounting anew, so its open files fail",
                 s->mountpoint, obstacle);
        successor_release(out);
    } else if (!take(s, found, out)) {
        guard_set_deadline(s->guard, -1);
        if (was_served || found == HOLDER_SERVED) {
            err = refuse(s, HOLDER_NONE, "its guard has ended, or does not answer", out);
        }
        /* If no daemon was serving the mount, the guard process that kept it open has just given up
         * waiting for a new daemon. Close the descriptors, so that the caller makes a new mount. */
        holder_close(out);
    }
    free(obstacle);
    return err;
}
