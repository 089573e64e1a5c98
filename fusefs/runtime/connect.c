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

/* Who waits and the answer have different lives: whoever is last frees. */
struct probe {
    pthread_mutex_t lock;
    int users;   /* by lock */
    int rc;      /* by lock; known once done_fd is readable */
    int done_fd; /* eventfd */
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

static bool grants_world(const struct ACL_vector *acl, int perm)
{
    for (int i = 0; i < acl->count; i++) {
        if (strcmp(acl->data[i].id.scheme, "world") == 0 && (acl->data[i].perms & perm)) {
            return true;
        }
    }
    return false;
}

static void on_answer(void *arg, const struct zkc_result *result)
{
    struct probe *p = arg;
    uint64_t one = 1;
    pthread_mutex_lock(&p->lock);
    p->rc = result->rc;
    /* An enum fusefs_root takes the place of ZOK, and then of 0. */
    if (p->rc == ZOK && result->acl && !grants_world(result->acl, ZOO_PERM_READ)) {
        p->rc = FUSEFS_ROOT_PRIVATE;
    } else if (p->rc == ZOK && result->acl && grants_world(result->acl, ZOO_PERM_DELETE)) {
        p->rc = FUSEFS_ROOT_OPEN;
    }
    pthread_mutex_unlock(&p->lock);
    ssize_t written = write(p->done_fd, &one, sizeof(one));
    (void)written; /* an eventfd that was 0 takes it */
    probe_unref(p);
}

static int probe_errno(struct probe *p)
{
    pthread_mutex_lock(&p->lock);
    int rc = p->rc;
    pthread_mutex_unlock(&p->lock);
    switch (rc) {
    case ZNONODE:
        return -ENOENT;
    case ZAUTHFAILED:
    case ZSESSIONCLOSEDREQUIRESASLAUTH:
        return -EACCES;
    case FUSEFS_ROOT_PRIVATE:
    case FUSEFS_ROOT_OPEN:
        return rc;
    case ZINVALIDACL:
        return -EINVAL;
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
            return fds[1].revents != 0 ? -EINTR : probe_errno(p);
        }
    }
}

typedef void (*probe_send_fn)(struct zkc *zkc, zkc_done_fn done, void *arg);

static void ask_root(struct zkc *zkc, zkc_done_fn done, void *arg)
{
    zkc_exists(zkc, "/", ZKC_PATIENT, done, arg);
}

/* A server checks the ACL before it looks for the parent. */
void connect_ask_acl(struct zkc *zkc, zkc_done_fn done, void *arg)
{
    struct zkc_state state;
    zkc_get_state(zkc, &state);
    char *path = xasprintf("/.zkfs-absent-%" PRIx64 "/trial", (uint64_t)state.id);
    zkc_create(zkc, path, NULL, -1, NULL, ZOO_EPHEMERAL, -1, 0, done, arg);
    free(path);
}

static int run_probe(struct zkc *zkc, probe_send_fn ask, int stop_fd, int timeout_ms)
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
    probe_unref(p);
    return err;
}

enum { THROTTLED_PAUSE_MS = 100 };

int connect_await_root(struct zkc *zkc, int stop_fd, int timeout_ms)
{
    int64_t deadline_ms = clock_now_ms() + timeout_ms;
    struct pollfd stop = { .fd = stop_fd, .events = POLLIN };
    int err = run_probe(zkc, ask_root, stop_fd, timeout_ms);
    while (err == -EAGAIN) {
        if (poll(&stop, 1, THROTTLED_PAUSE_MS) > 0) {
            return -EINTR;
        }
        int64_t left_ms = deadline_ms - clock_now_ms();
        if (left_ms <= 0) {
            return -ETIMEDOUT;
        }
        err = run_probe(zkc, ask_root, stop_fd, (int)left_ms);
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

int fusefs_connect(struct fusefs *fs, int timeout_ms)
{
    const struct fusefs_options *o = &fs->options;
    int err = connect_await_root(fs->zkc, fs->stop_fd, timeout_ms);
    /* Only a warning, because a host that only reads must still boot. */
    if (err == 0 && o->acl && !o->ro && depends_on_servers(o->acl) &&
        run_probe(fs->zkc, connect_ask_acl, fs->stop_fd, timeout_ms) == -EINVAL) {
        log_warn("acl", "the servers reject acl=, so every create will fail with EINVAL; check "
                        "its schemes, and whether the servers accept IPv6 addresses");
    }
    return err;
}

static void ask_root_acl(struct zkc *zkc, zkc_done_fn done, void *arg)
{
    zkc_get_acl(zkc, "/", ZKC_PATIENT, done, arg);
}

enum fusefs_root fusefs_classify_root(struct fusefs *fs, int timeout_ms)
{
    int result = run_probe(fs->zkc, ask_root_acl, fs->stop_fd, timeout_ms);
    return result > 0 ? (enum fusefs_root)result : FUSEFS_ROOT_OTHER;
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
