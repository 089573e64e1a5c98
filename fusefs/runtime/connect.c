/* SPDX-License-Identifier: Apache-2.0 */
/* fusefs_connect: the one place that waits for the ensemble, before there is a mount. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/log.h"
#include "common/proto/acl_reader.h"
#include "common/xalloc.h"
#include "fusefs/cache/disk_cache.h"
#include "fusefs/runtime/runtime.h"
#include "fusefs/fusefs.h"

/* What the probes need of a reply. */
struct answer {
    int rc;
    int world_perms; /* of a getACL: what it grants every client */
    int denied_step; /* of a multi: the step that an ACL denied, counted from 1; 0: none */
};

/* Who waits and the answer have different lives: whoever is last frees. */
struct probe {
    pthread_mutex_t lock;
    int users;            /* by lock */
    struct answer answer; /* by lock; known once done_fd is readable */
    int done_fd;          /* eventfd */
};

static void probe_unref(struct probe *p)
{
    pthread_mutex_lock(&p->lock);
    bool is_last = --p->users == 0;
    pthread_mutex_unlock(&p->lock);
    if (is_last) {
        close(p->done_fd);
        pthread_mutex_destroy(&p->lock);
        free(p);
    }
}

enum { TRIAL_STEPS = 2 }; /* of the only multi among the probes */

static struct answer read_answer(const struct zkc_result *result)
{
    struct answer a = { .rc = result->rc };
    for (int i = 0; result->rc == ZOK && result->acl && i < result->acl->count; i++) {
        if (strcmp(result->acl->data[i].id.scheme, "world") == 0) {
            a.world_perms |= result->acl->data[i].perms;
        }
    }
    for (int i = 0; result->rc == ZNOAUTH && result->results && i < TRIAL_STEPS; i++) {
        if (result->results[i].err == ZNOAUTH) {
            a.denied_step = i + 1;
        }
    }
    return a;
}

static void on_answer(void *arg, const struct zkc_result *result)
{
    struct probe *p = arg;
    uint64_t one = 1;
    pthread_mutex_lock(&p->lock);
    p->answer = read_answer(result);
    pthread_mutex_unlock(&p->lock);
    ssize_t written = write(p->done_fd, &one, sizeof(one));
    (void)written; /* an eventfd that was 0 takes it */
    probe_unref(p);
}

static int errno_of_root(int rc)
{
    switch (rc) {
    case ZNONODE:
        return -ENOENT;
    case ZAUTHFAILED:
    case ZSESSIONCLOSEDREQUIRESASLAUTH:
        return -EACCES;
    case ZTHROTTLEDOP:
        return -EAGAIN;
    case ZOK:
    case ZNOAUTH: /* the ensemble answered; what may be read shows later */
        return 0;
    default:
        return -EIO;
    }
}

/* A refused identity leaves the probe without an answer. */
enum { AUTH_CHECK_MS = 100 };

static int probe_wait(struct zkc *zkc, int stop_fd, struct probe *p, int timeout_ms)
{
    struct pollfd fds[] = { { .fd = p->done_fd, .events = POLLIN },
                            { .fd = stop_fd, .events = POLLIN } };
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    for (;;) {
        int64_t left_ms = deadline_ms - clock_now_ms();
        int slice_ms = left_ms < AUTH_CHECK_MS ? (int)left_ms : AUTH_CHECK_MS;
        int n = poll(fds, 2, slice_ms > 0 ? slice_ms : 0);
        if (n == 0 && zkc_is_auth_refused(zkc)) {
            return -EACCES;
        }
        if (n == 0 && left_ms <= AUTH_CHECK_MS) {
            return -ETIMEDOUT;
        }
        if (n > 0) {
            return fds[1].revents != 0 ? -EINTR : 0;
        }
    }
}

typedef void (*probe_send_fn)(struct zkc *zkc, zkc_done_fn done, void *arg);

static void ask_root(struct zkc *zkc, zkc_done_fn done, void *arg)
{
    zkc_exists(zkc, "/", ZKC_PATIENT, done, arg);
}

static void ask_root_acl(struct zkc *zkc, zkc_done_fn done, void *arg)
{
    zkc_get_acl(zkc, "/", ZKC_PATIENT, done, arg);
}

/* Returns a path that does not exist; the caller frees it. */
static char *name_absent(struct zkc *zkc, const char *suffix)
{
    struct zkc_state state;
    zkc_get_state(zkc, &state);
    return xasprintf("/.zkfs-absent-%" PRIx64 "%s", (uint64_t)state.id, suffix);
}

/* A server checks the ACL before it looks for the parent. */
void connect_ask_acl(struct zkc *zkc, zkc_done_fn done, void *arg)
{
    char *path = name_absent(zkc, "/trial");
    zkc_create(zkc, path, NULL, -1, NULL, ZOO_EPHEMERAL, -1, 0, done, arg);
    free(path);
}

/* The second step always fails, which undoes the first. A server checks the permission before the version. */
static void ask_own_access(struct zkc *zkc, zkc_done_fn done, void *arg)
{
    enum { WRONG_VERSION = -2 };
    char *path = name_absent(zkc, "");
    const struct zkc_step steps[TRIAL_STEPS] = {
        { .type = ZKC_STEP_CREATE, .path = path, .len = -1, .mode = ZOO_EPHEMERAL },
        { .type = ZKC_STEP_CHECK, .path = path, .len = -1, .version = WRONG_VERSION },
    };
    zkc_multi(zkc, steps, TRIAL_STEPS, 0, done, arg);
    free(path);
}

/* Returns 0 and fills in the answer, or -errno if none came. */
static int run_probe(struct zkc *zkc, probe_send_fn ask, int stop_fd, int timeout_ms,
                     struct answer *answer)
{
    struct probe *p = xcalloc(1, sizeof(*p));
    pthread_mutex_init(&p->lock, NULL);
    p->users = 2;
    p->done_fd = eventfd(0, EFD_CLOEXEC);
    if (p->done_fd < 0) {
        int err = -errno;
        pthread_mutex_destroy(&p->lock);
        free(p);
        return err;
    }
    ask(zkc, on_answer, p);
    int err = probe_wait(zkc, stop_fd, p, timeout_ms);
    pthread_mutex_lock(&p->lock);
    *answer = p->answer;
    pthread_mutex_unlock(&p->lock);
    probe_unref(p);
    return err;
}

static int probe_root(struct zkc *zkc, int stop_fd, int timeout_ms)
{
    struct answer a = { 0 };
    int err = run_probe(zkc, ask_root, stop_fd, timeout_ms, &a);
    return err != 0 ? err : errno_of_root(a.rc);
}

enum { THROTTLED_PAUSE_MS = 100 };

int connect_await_root(struct zkc *zkc, int stop_fd, int timeout_ms)
{
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    struct pollfd stop = { .fd = stop_fd, .events = POLLIN };
    int err = probe_root(zkc, stop_fd, timeout_ms);
    while (err == -EAGAIN) {
        if (poll(&stop, 1, THROTTLED_PAUSE_MS) > 0) {
            return -EINTR;
        }
        int64_t left_ms = deadline_ms - clock_now_ms();
        if (left_ms <= 0) {
            return -ETIMEDOUT;
        }
        err = probe_root(zkc, stop_fd, (int)left_ms);
    }
    return err;
}

struct zkc_options connect_options_of(const struct fusefs_options *o)
{
    return (struct zkc_options){ .hosts = o->hosts,
                                 .session_timeout_ms = o->session_timeout_ms,
                                 .timeout_ms = o->timeout_ms,
                                 .ro_ok = o->ro_ok,
                                 .follows_members = o->follow_members,
                                 .max_data = o->max_data,
                                 .auth_file = o->auth_file,
                                 .acl = o->acl,
                                 .has_metadata = o->posix,
                                 .probes_metadata = o->posix && !o->ro,
                                 .security = o->security };
}

/* Whether some servers reject the ACL although the options' check has passed it: it has an IPv6 address, or a scheme that needs a
 * provider. */
static bool depends_on_servers(const char *acl)
{
    struct acl_reader r;
    acl_reader_init(&r, acl, strlen(acl));
    while (acl_reader_next(&r) > 0) {
        bool is_ipv4 = strncmp(r.entry, "ip:", 3) == 0 && !memchr(r.id, ':', r.id_len);
        if (!is_ipv4 && strncmp(r.entry, "world:", 6) != 0 && strncmp(r.entry, "auth:", 5) != 0 &&
            strncmp(r.entry, "digest:", 7) != 0) {
            return true;
        }
    }
    return false;
}

/* Only warnings, because a host that only reads must still boot. */
static void check_acl_option(struct fusefs *fs, const char *acl, int timeout_ms)
{
    struct answer a = { 0 };
    if (depends_on_servers(acl) &&
        run_probe(fs->zkc, connect_ask_acl, fs->stop_fd, timeout_ms, &a) == 0 &&
        a.rc == ZINVALIDACL) {
        log_warn("acl", "the servers reject acl=, so every create will fail with EINVAL; check "
                        "its schemes, and whether the servers accept IPv6 addresses");
    } else if (!strstr(acl, "world:") && !strstr(acl, "auth:") &&
               run_probe(fs->zkc, ask_own_access, fs->stop_fd, timeout_ms, &a) == 0 &&
               a.denied_step == TRIAL_STEPS) {
        log_warn("acl", "acl= does not admit this mount, which cannot read what it creates; check "
                        "its networks and logins");
    }
}

int fusefs_connect(struct fusefs *fs, int timeout_ms)
{
    const struct fusefs_options *o = &fs->options;
    int err = connect_await_root(fs->zkc, fs->stop_fd, timeout_ms);
    if (err == 0 && o->acl && !o->ro) {
        check_acl_option(fs, o->acl, timeout_ms);
    }
    return err;
}

bool fusefs_is_root_open(struct fusefs *fs, int timeout_ms)
{
    struct answer a = { 0 };
    return run_probe(fs->zkc, ask_root_acl, fs->stop_fd, timeout_ms, &a) == 0 && a.rc == ZOK &&
           (a.world_perms & ZOO_PERM_READ) && (a.world_perms & ZOO_PERM_DELETE);
}

bool fusefs_use_disk_cache(struct fusefs *fs)
{
    return disk_cache_boot(fs->cache);
}

char *fusefs_describe_trouble(struct fusefs *fs)
{
    struct zkc_info info;
    zkc_get_info(fs->zkc, &info);
    return xstrdup(info.trouble);
}
