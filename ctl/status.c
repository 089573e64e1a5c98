/* SPDX-License-Identifier: Apache-2.0 */
/* Implements `zkfsctl status`, which prints the health of mounts. Each mount is probed by its own
 * child process, all in parallel, so that a frozen daemon delays only that child. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/xalloc.h"
#include "ctl/base/files.h"
#include "ctl/base/mount.h"
#include "ctl/base/timed_calls.h"
#include "ctl/base/say.h"
#include "ctl/ctl.h"

/* The health states of a mount, ordered from best to worst. */
enum health {
    HEALTH_HEALTHY,
    HEALTH_STALE,
    HEALTH_OFFLINE,
    HEALTH_DEAD,
    HEALTH_UNAVAILABLE,
    HEALTH_COUNT
};

static const struct {
    const char *name;
    int status;
} healths[HEALTH_COUNT] = {
    { "healthy", 0 },
    { "stale", CTL_EXIT_STALE },
    { "offline", CTL_EXIT_OFFLINE },
    { "dead", CTL_EXIT_DEAD },
    { "unavailable", CTL_EXIT_UNAVAILABLE },
};

/* The result of probing one mount. It is in memory shared with the probing child, which updates it
 * before each call that may never return. */
struct finding {
    enum health health;
    char reason[128];
    char session[32];
    char server[128];
    char version[64]; /* the daemon's release */
    char cache[16];
    char cache_age_s[24];
    char lock_dir[PATH_MAX];
    long long last_contact_s; /* this field and the next four are -1 if unknown */
    long long unregistered_services;
    long long sessions_lost;
    long long locks_lost;
    long long saves_dropped;
    int64_t round_trip_us; /* 0 if no round trip was measured */
};

struct probe {
    char *path;
    struct finding finding;
};

static void set_health(struct finding *f, enum health health, const char *reason)
{
    f->health = health;
    snprintf(f->reason, sizeof(f->reason), "%s", reason);
}

static void copy_field(const char *session, const char *key, char *out, size_t size)
{
    const char *at = strstr(session, key);
    if (at && at[strlen(key)] != '-') {
        at += strlen(key);
        snprintf(out, size, "%.*s", (int)strcspn(at, "\n"), at);
    }
}

static void set_failure(struct finding *f, int err)
{
    enum health health = HEALTH_UNAVAILABLE;
    if (err == -ENOTCONN || err == -ECONNABORTED) {
        health = HEALTH_DEAD;
    } else if (err == -EHOSTDOWN) {
        health = HEALTH_OFFLINE;
    } else if (err == -ETIMEDOUT || err == -EIO) {
        health = HEALTH_STALE;
    }
    set_health(f, health, say_reason(err));
}

/* Returns the value of a metric without labels, or -1. */
static long long find_metric(const char *stats, const char *name)
{
    char *key = xasprintf("\n%s ", name);
    const char *at = strstr(stats, key);
    long long value = at ? strtoll(at + strlen(key), NULL, 10) : -1;
    free(key);
    return value;
}

/* Copies metrics from .zk/stats into `f`. The field of a missing metric becomes -1. */
static void copy_metrics(const char *path, struct finding *f)
{
    struct buf text = BUF_EMPTY;
    (void)mount_read_stats(path, &text);
    char *stats = buf_take_str(&text);
    f->last_contact_s = find_metric(stats, "zkfs_last_contact_age_seconds");
    f->unregistered_services = find_metric(stats, "zkfs_services_unregistered");
    f->sessions_lost = find_metric(stats, "zkfs_sessions_expired_total");
    f->locks_lost = find_metric(stats, "zkfs_locks_lost_total");
    f->saves_dropped = find_metric(stats, "zkfs_saves_dropped_total");
    copy_field(stats, "\nzkfs_build_info{version=\"", f->version, sizeof(f->version));
    f->version[strcspn(f->version, "\"")] = '\0';
    free(stats);
}

/* Returns true if the znode's ACL denies the mount read access. acl_err is the result of reading
 * the ACL, which is never cached and so reveals recent changes. The directory is also opened,
 * because a session may be allowed to see the ACL but not to read the znode. */
static bool is_denied(const char *path, int acl_err)
{
    struct stat st;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool is_refused = acl_err == -EACCES || (fd < 0 && errno == EACCES);
    files_close(fd);
    if (!is_refused) {
        return false;
    }
    bool is_callers_mode = access(path, R_OK) != 0 && stat(path, &st) == 0 && st.st_mode & S_IRUSR;
    return !is_callers_mode;
}

static void examine(const char *path, struct finding *f)
{
    struct buf text = BUF_EMPTY;
    /* If .zk/session is not visible, assume a connection and let the round trip test it. */
    char state[32] = "connected";
    struct statfs fs;
    /* The daemon replies to statfs without contacting a server. */
    int err = statfs(path, &fs) == 0 ? 0 : -errno;
    if (!err) {
        set_health(f, HEALTH_STALE, "the server does not answer");
        err = mount_read_session(path, &text);
    }
    if (!err) {
        copy_metrics(path, f);
    }
    char *session = buf_take_str(&text);
    copy_field(session, "\ncache ", f->cache, sizeof(f->cache));
    copy_field(session, "\nstate ", state, sizeof(state));
    copy_field(session, "session ", f->session, sizeof(f->session));
    copy_field(session, "\nserver ", f->server, sizeof(f->server));
    copy_field(session, "\nlock_dir ", f->lock_dir, sizeof(f->lock_dir));
    if (strstr(session, "\ncache serving\n")) {
        copy_field(session, "\ncache_age_s ", f->cache_age_s, sizeof(f->cache_age_s));
    }
    if (err && (err != -ENOENT || access(path, F_OK) != 0)) {
        set_failure(f, mount_check(path) == -EMEDIUMTYPE ? -EMEDIUMTYPE : err);
    } else if (strcmp(state, "offline") == 0) {
        set_health(f, HEALTH_OFFLINE, "no server for longer than the session timeout");
    } else if (strcmp(state, "read-only") == 0) {
        set_health(f, HEALTH_STALE, "its server has no quorum");
    } else if (strcmp(state, "connected") != 0) {
        set_health(f, HEALTH_STALE, "connecting");
    } else {
        err = mount_check(path);
        int64_t asked_us = clock_now_us();
        int acl_err = !err && getxattr(path, "user.zk.acl", NULL, 0) < 0 ? -errno : 0;
        int64_t answered_us = clock_now_us();
        if (acl_err != -EACCES && acl_err) {
            err = acl_err;
        }
        if (err) {
            set_failure(f, err);
        } else if (is_denied(path, acl_err)) {
            set_health(f, HEALTH_UNAVAILABLE,
                       "its ACL does not let the mount read it; the mount's log names the login");
        } else {
            f->round_trip_us = answered_us - asked_us + 1;
            set_health(f, HEALTH_HEALTHY, "");
        }
    }
    free(session);
}

static void run_probe(void *item)
{
    struct probe *p = item;
    examine(p->path, &p->finding);
}

/* ---- output ---------------------------------------------------------------------------------- */

static void print_text(struct buf *out, const char *before, const char *text,
                       enum words_syntax syntax)
{
    buf_append_str(out, before);
    words_escape(out, text, strlen(text), syntax);
}

static void print_line(struct buf *out, const struct probe *p)
{
    const struct finding *f = &p->finding;
    print_text(out, "", p->path, WORDS_TERMINAL);
    buf_printf(out, ": %s%s%s", healths[f->health].name, f->reason[0] ? ": " : "", f->reason);
    if (f->server[0]) {
        print_text(out, ", server ", f->server, WORDS_TERMINAL);
    }
    if (f->round_trip_us) {
        buf_printf(out, ", round trip %.1f ms", (double)f->round_trip_us / 1e3);
    }
    if (f->cache_age_s[0]) {
        buf_printf(out, ", serving a disk cache that is %lld s old",
                   strtoll(f->cache_age_s, NULL, 10));
    } else if (strcmp(f->cache, "stale") == 0 || strcmp(f->cache, "none") == 0) {
        buf_printf(out, ", disk cache: %s", f->cache);
    }
    if (f->health != HEALTH_HEALTHY && f->last_contact_s >= 0) {
        buf_printf(out, ", last contact %lld s ago", f->last_contact_s);
    }
    if (f->unregistered_services > 0) {
        buf_printf(out, ", unregistered services: %lld", f->unregistered_services);
    }
    if (f->saves_dropped > 0) {
        buf_printf(out, ", dropped saves: %lld", f->saves_dropped);
    }
    if (f->lock_dir[0]) {
        print_text(out, ", lock directory ", f->lock_dir, WORDS_TERMINAL);
    }
    if (f->version[0]) {
        print_text(out, ", zkfs ", f->version, WORDS_TERMINAL);
    }
    buf_append_str(out, "\n");
}

static void print_known(struct buf *out, const char *key, long long value)
{
    if (value >= 0) {
        buf_printf(out, ",\"%s\":%lld", key, value);
    }
}

static void print_json(struct buf *out, const struct probe *p)
{
    const struct finding *f = &p->finding;
    print_text(out, "{\"path\":\"", p->path, WORDS_JSON);
    print_text(out, "\",\"health\":\"", healths[f->health].name, WORDS_JSON);
    print_text(out, "\",\"reason\":\"", f->reason, WORDS_JSON);
    print_text(out, "\",\"session\":\"", f->session, WORDS_JSON);
    print_text(out, "\",\"server\":\"", f->server, WORDS_JSON);
    buf_append_str(out, "\"");
    if (f->round_trip_us) {
        buf_printf(out, ",\"round_trip_ms\":%.3f", (double)f->round_trip_us / 1e3);
    }
    if (f->cache_age_s[0]) {
        buf_printf(out, ",\"cache_age_s\":%lld", strtoll(f->cache_age_s, NULL, 10));
    }
    if (f->cache[0]) {
        print_text(out, ",\"cache\":\"", f->cache, WORDS_JSON);
        buf_append_str(out, "\"");
    }
    print_known(out, "last_contact_s", f->last_contact_s);
    print_known(out, "unregistered_services", f->unregistered_services);
    print_known(out, "sessions_lost", f->sessions_lost);
    print_known(out, "locks_lost", f->locks_lost);
    print_known(out, "saves_dropped", f->saves_dropped);
    if (f->lock_dir[0]) {
        print_text(out, ",\"lock_dir\":\"", f->lock_dir, WORDS_JSON);
        buf_append_str(out, "\"");
    }
    if (f->version[0]) {
        print_text(out, ",\"version\":\"", f->version, WORDS_JSON);
        buf_append_str(out, "\"");
    }
    buf_append_str(out, "}");
}

static void print_prometheus(struct buf *out, const struct probe *probes, size_t count)
{
    buf_append_str(out, "# HELP zkfs_mount_health 1 for the state that the mount is in.\n"
                        "# TYPE zkfs_mount_health gauge\n");
    for (size_t i = 0; i < count; i++) {
        for (enum health h = 0; h < HEALTH_COUNT; h++) {
            print_text(out, "zkfs_mount_health{path=\"", probes[i].path, WORDS_PROMETHEUS);
            buf_printf(out, "\",state=\"%s\"} %d\n", healths[h].name,
                       probes[i].finding.health == h);
        }
    }
    buf_append_str(out, "# HELP zkfs_mount_round_trip_seconds Time of one request to the server.\n"
                        "# TYPE zkfs_mount_round_trip_seconds gauge\n");
    for (size_t i = 0; i < count; i++) {
        if (probes[i].finding.round_trip_us) {
            print_text(out, "zkfs_mount_round_trip_seconds{path=\"", probes[i].path,
                       WORDS_PROMETHEUS);
            buf_printf(out, "\"} %.6f\n", (double)probes[i].finding.round_trip_us / 1e6);
        }
    }
}

static int print_findings(const struct ctl_options *o, const struct probe *probes, size_t count)
{
    struct buf out = BUF_EMPTY;
    enum health worst = count > 0 ? HEALTH_HEALTHY : HEALTH_UNAVAILABLE;
    for (size_t i = 0; i < count; i++) {
        if (o->json) {
            buf_append_str(&out, i == 0 ? "[" : ",");
            print_json(&out, &probes[i]);
        } else if (!o->prometheus) {
            print_line(&out, &probes[i]);
        }
        if (probes[i].finding.health > worst) {
            worst = probes[i].finding.health;
        }
    }
    if (o->json) {
        buf_append_str(&out, count == 0 ? "[]\n" : "]\n");
    } else if (o->prometheus) {
        print_prometheus(&out, probes, count);
    }
    int err = files_write(STDOUT_FILENO, buf_head(&out), buf_readable(&out));
    buf_fini(&out);
    return err ? say_cannot("write", "standard output", err) : healths[worst].status;
}

/* ---- which mounts ---------------------------------------------------------------------------- */

static void add_probe(struct buf *array, const char *path)
{
    for (size_t at = 0; at < array->len; at += sizeof(struct probe)) {
        if (strcmp(((const struct probe *)(array->data + at))->path, path) == 0) {
            return;
        }
    }
    struct probe probe = { .path = xstrdup(path),
                           .finding = { .last_contact_s = -1,
                                        .unregistered_services = -1,
                                        .sessions_lost = -1,
                                        .locks_lost = -1,
                                        .saves_dropped = -1 } };
    set_health(&probe.finding, HEALTH_DEAD, "the daemon does not answer");
    buf_append(array, &probe, sizeof(probe));
}

static void add_all_mounts(struct buf *array)
{
    FILE *table = setmntent("/proc/self/mounts", "re");
    if (!table) {
        say_cannot("read", "/proc/self/mounts", -errno);
        return;
    }
    for (const struct mntent *m; (m = getmntent(table)) != NULL;) {
        if (strcmp(m->mnt_type, "fuse.zkfs") == 0) {
            add_probe(array, m->mnt_dir);
        }
    }
    endmntent(table);
    if (array->len == 0) {
        say("there is no zkfs mount");
    }
}

/* Probes the mounts that the operands name, or all mounts. Returns 0, or prints the error and
 * returns an exit status. In both cases the caller passes the results to free_probes. */
static int probe_mounts(const struct ctl_options *o, struct probe **probes, size_t *count)
{
    struct buf array = BUF_EMPTY;
    for (int i = 0; i < o->operand_count; i++) {
        add_probe(&array, o->operands[i]);
    }
    if (o->operand_count == 0) {
        add_all_mounts(&array);
    }
    *probes = (struct probe *)array.data;
    *count = array.len / sizeof(struct probe);
    int err = timed_calls_run(*probes, *count, sizeof(struct probe), run_probe, o->timeout_ms);
    return err ? say_cannot("start", "a process", err) : 0;
}

static void free_probes(struct probe *probes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(probes[i].path);
    }
    free(probes);
}

int ctl_status(const struct ctl_options *o)
{
    struct probe *probes;
    size_t count;
    int status = probe_mounts(o, &probes, &count);
    if (status == 0) {
        status = print_findings(o, probes, count);
    }
    free_probes(probes, count);
    return status;
}

bool ctl_status_each(const struct ctl_options *o, ctl_health_fn fn, void *arg)
{
    struct probe *probes;
    size_t count;
    bool has_results = probe_mounts(o, &probes, &count) == 0 && count > 0;
    for (size_t i = 0; has_results && i < count; i++) {
        const struct finding *f = &probes[i].finding;
        char *text =
            xasprintf("%s%s%s", healths[f->health].name, f->reason[0] ? ": " : "", f->reason);
        fn(arg, probes[i].path, healths[f->health].status, text);
        free(text);
    }
    free_probes(probes, count);
    return has_results;
}
