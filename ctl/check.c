/* SPDX-License-Identifier: Apache-2.0 */
/* Implements `zkfsctl check`, which reports unsafe settings of mounts. This file gathers the facts
 * from the daemon's attribute user.zk.check and from /proc. check_servers.h examines the servers,
 * check_files.h examines the local files, and core/audit.h derives the findings. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/process.h"
#include "common/version.h"
#include "common/xalloc.h"
#include "ctl/base/files.h"
#include "ctl/base/mount.h"
#include "ctl/base/timed_calls.h"
#include "ctl/base/say.h"
#include "ctl/base/signals.h"
#include "ctl/check_files.h"
#include "ctl/check_servers.h"
#include "ctl/core/audit.h"
#include "ctl/core/audit_facts.h"
#include "ctl/ctl.h"

enum { ATTRIBUTE_BYTES = 65536 }; /* the largest extended attribute that Linux allows */

/* ---- the daemon ------------------------------------------------------------------------------ */

struct daemon_query {
    const char *path;
    bool is_for_strict; /* the strict checks will be run */
    int err;
    bool is_read_only;
    unsigned top_mode;
    bool is_top_mode_stored;
    char facts[ATTRIBUTE_BYTES + 1];
};

/* Returns true if the directory's znode stores a mode. Returns false after an error, which is
 * harmless because the result only selects a remedy. */
static bool is_mode_stored(const char *dir)
{
    int64_t has_mode = 0;
    return mount_read_number(dir, "hasMode", &has_mode) == 0 && has_mode != 0;
}

/* Reads user.zk.check from the root of the mount, which may be above q->path. The daemon samples
 * the tree again for each read, so this function does not request the attribute's size first. It
 * sets q->err to -EINVAL if the root is not visible, as in a bind mount of a subdirectory. */
static void query_daemon(void *item)
{
    struct daemon_query *q = item;
    struct statvfs fs;
    struct stat first;
    char *at = realpath(q->path, NULL);
    if (!at || statvfs(at, &fs) != 0 || stat(at, &first) != 0) {
        q->err = -errno;
        free(at);
        return;
    }
    q->is_read_only = fs.f_flag & ST_RDONLY;
    int err = -EINVAL;
    struct stat st = first;
    for (bool is_inside = true; is_inside && err == -EINVAL;) {
        if (S_ISDIR(st.st_mode)) {
            err = getxattr(at, "user.zk.check", q->facts, ATTRIBUTE_BYTES) < 0 ? -errno : 0;
        }
        if (!err) {
            q->top_mode = st.st_mode & ALLPERMS;
            q->is_top_mode_stored = q->is_for_strict && audit_number(q->facts, "posix") &&
                                    audit_number(q->facts, "sample_done") && is_mode_stored(at);
        }
        char *parent = files_parent(at);
        is_inside = strcmp(parent, at) != 0 && stat(parent, &st) == 0 && st.st_dev == first.st_dev;
        free(at);
        at = parent;
    }
    free(at);
    /* A missing fact would read as 0, and so hide a login that travels in clear text. */
    q->err = !err && !audit_has_fact(q->facts, "login") ? -ENODATA : err;
}

static const char *describe_failed_query(int err)
{
    switch (err) {
    case -EACCES:
        return "only root and the user who mounted it may check it";
    case -EINVAL:
        return "only a part of the mount is visible here; check it where its root is visible";
    case -ENODATA:
        return "the daemon does not report what the checks need; upgrade it";
    case -ETIMEDOUT:
        return "the mount has not answered within --timeout";
    default:
        return say_reason(err);
    }
}

/* Returns true if zkfsctl is known to be in the daemon's namespace. kind is "net" or "mnt". */
static bool shares_namespace(const char *facts, const char *kind)
{
    char key[32];
    snprintf(key, sizeof(key), "%s_namespace", kind);
    uint64_t own = process_own_namespace(kind);
    return own != 0 && own == audit_number(facts, key);
}

/* ---- the command ----------------------------------------------------------------------------- */

/* Returns the name of a sysctl that limits the time of FUSE requests and is not 0, or NULL. Kernels
 * before 6.15 have no such sysctls. */
static const char *find_timeout_sysctl(void)
{
    static const char *const names[] = { "default_request_timeout", "max_request_timeout" };
    const char *found = NULL;
    for (size_t i = 0; !found && i < sizeof(names) / sizeof(names[0]); i++) {
        struct buf text = BUF_EMPTY;
        char *path = xasprintf("/proc/sys/fs/fuse/%s", names[i]);
        (void)files_read_path(path, &text);
        char *value = buf_take_str(&text);
        found = strtol(value, NULL, 10) != 0 ? names[i] : NULL;
        free(value);
        free(path);
    }
    return found;
}

static enum findings_level find_level(const struct ctl_options *o)
{
    return findings_level_for(o->strict, isatty(STDOUT_FILENO));
}

/* Gathers what only the strict checks need, and runs all checks. */
static int audit_strictly(const struct ctl_options *o, struct audit_input in, struct findings *f)
{
    struct host_places places = { 0 };
    struct audit_file *files = NULL;
    int err = 0;
    if (in.shares_network && audit_may_send_cleartext_login(in.facts)) {
        err = check_servers_locate(in.facts, o->timeout_ms, &places);
    }
    if (!err && in.shares_resolver) {
        err = check_files_examine(in.facts, o->timeout_ms, &files, &in.file_count);
    }
    if (!err) {
        in.remote_host = places.remote;
        in.unlocated_host = places.unlocated;
        in.files = files;
        in.now_s = clock_wall_ms() / 1000;
        audit_run(&in, f);
    }
    free(files);
    free(places.remote);
    free(places.unlocated);
    return err;
}

/* Contacts the servers that the daemon has named, and runs the checks. */
static int audit_mount(const struct ctl_options *o, const struct daemon_query *q,
                       struct findings *f)
{
    const char *facts = q->facts;
    struct server_survey survey = { 0 };
    bool shares_network = shares_namespace(facts, "net");
    /* A silent second address of a healthy server must not hold up a monitoring probe. */
    enum { PLAIN_COMPARE_MS = 1000 };
    int64_t compare_ms =
        o->strict ? o->timeout_ms : signals_earlier(o->timeout_ms, PLAIN_COMPARE_MS);
    int err = shares_network ? check_servers_survey(facts, o->timeout_ms, compare_ms, &survey) : 0;
    const struct audit_input in = { .facts = facts,
                                    .version = ZKFS_VERSION,
                                    .is_read_only = q->is_read_only,
                                    .shares_network = shares_network,
                                    .shares_resolver = shares_namespace(facts, "mnt"),
                                    .servers = survey.servers,
                                    .server_count = survey.server_count,
                                    .timeout_sysctl = find_timeout_sysctl(),
                                    .pairs = survey.pairs,
                                    .pair_count = survey.pair_count,
                                    .level = find_level(o),
                                    .top_mode = q->top_mode,
                                    .is_top_mode_stored = q->is_top_mode_stored };
    if (!err && q->is_for_strict) {
        err = audit_strictly(o, in, f);
    } else if (!err) {
        audit_run(&in, f);
    }
    check_servers_free(&survey);
    return err;
}

static int examine(const struct ctl_options *o, const char *path, struct findings *f)
{
    struct daemon_query *q = xcalloc(1, sizeof(*q));
    q->path = path;
    q->is_for_strict = find_level(o) != FINDINGS_PLAIN;
    q->err = -ETIMEDOUT;
    int err = timed_calls_run(q, 1, sizeof(*q), query_daemon, o->timeout_ms);
    if (!err) {
        err = q->err ? q->err : audit_mount(o, q, f);
    }
    free(q);
    return err;
}

struct run {
    const struct ctl_options *options;
    struct findings_checks checks;
    struct buf out;
    int status;
};

static void check_mount(void *arg, const char *path, int status, const char *health)
{
    struct run *run = arg;
    struct findings f;
    findings_init(&f, &run->checks, path);
    findings_set_level(&f, find_level(run->options));
    if (status != 0) {
        const char *reason = strstr(health, ": ");
        findings_set_error(&f, "%s", health);
        findings_set_cause(&f, reason ? reason + 2 : health);
    }
    /* A stale or offline mount is examined too, because a finding may explain its state. */
    if (status == 0 || status == CTL_EXIT_STALE || status == CTL_EXIT_OFFLINE) {
        int err = examine(run->options, path, &f);
        if (err && status == 0) {
            findings_set_error(&f, "not checked: %s", describe_failed_query(err));
            findings_set_cause(&f, describe_failed_query(err));
            status = CTL_EXIT_UNAVAILABLE;
        } else if (err) {
            findings_set_error(&f, "%s; not checked: %s", health, describe_failed_query(err));
        }
    }
    if (status == 0 && findings_count(&f) > 0) {
        status = FINDINGS_EXIT_STATUS;
    }
    run->status = status > run->status ? status : run->status;
    if (run->options->json) {
        buf_append_str(&run->out, buf_readable(&run->out) > 1 ? "," : "");
        findings_print_json(&f, &run->out);
    } else {
        findings_print_text(&f, &run->out);
    }
    findings_fini(&f);
}

int ctl_check(const struct ctl_options *o)
{
    struct run run = { o, { audit_names, AUDIT_CHECK_COUNT, o->ignored_findings }, BUF_EMPTY, 0 };
    buf_append_str(&run.out, o->json ? "[" : "");
    if (!ctl_status_each(o, check_mount, &run)) {
        run.status = CTL_EXIT_UNAVAILABLE;
    }
    buf_append_str(&run.out, o->json ? "]\n" : "");
    int err = files_write(STDOUT_FILENO, buf_head(&run.out), buf_readable(&run.out));
    buf_fini(&run.out);
    return err ? say_cannot("write", "standard output", err) : run.status;
}
