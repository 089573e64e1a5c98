/* SPDX-License-Identifier: Apache-2.0 */
/* Decides the findings of `zkfsctl check --strict`, which are matters of policy. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/hosts.h"
#include "common/shell_quote.h"
#include "common/xalloc.h"
#include "ctl/core/audit_facts.h"
#include "ctl/core/audit_parts.h"

enum { DAY_S = 24 * 3600, CERTIFICATE_DAYS_MIN = 30 };

/* ---- access to the tree ---------------------------------------------------------------------- */

static void check_local_users(const struct audit_input *in, struct findings *f)
{
    if (!audit_is_set(in, "allow_other") || !(in->top_mode & (S_IROTH | S_IXOTH))) {
        return;
    }
    if (audit_is_set(in, "posix") && in->is_top_mode_stored) {
        findings_add_strict(f, AUDIT_OPEN_TO_ALL_USERS,
                            "on a writable mount with posix, run `chgrp GROUP` and `chmod o=` on "
                            "the top directory, where GROUP is the group that needs access",
                            "the top directory has the stored mode %04o, which overrides umask= "
                            "and admits every user of this host",
                            in->top_mode);
    } else {
        findings_add_strict(f, AUDIT_OPEN_TO_ALL_USERS,
                            "add umask=027 to the mount's options, and gid= with the number of the "
                            "group that needs access",
                            "the mount has allow_other, and its top directory has mode %04o, which "
                            "admits every user of this host",
                            in->top_mode);
    }
}

/* Returns the values of all lines with this key, separated by commas. The caller frees the list. */
static char *join_facts(const char *facts, const char *key)
{
    struct buf list = BUF_EMPTY;
    for (const char *value; (value = audit_next_fact(&facts, key)) != NULL;) {
        buf_append_str(&list, list.len > 0 ? ", " : "");
        buf_append(&list, value, strcspn(value, "\n"));
    }
    return buf_take_str(&list);
}

/* Returns true if `path` is in a list that join_facts has made. */
static bool lists_path(const char *paths, const char *path)
{
    char *list = xasprintf(", %s,", paths);
    char *item = xasprintf(", %s,", path);
    bool is_listed = strstr(list, item) != NULL;
    free(item);
    free(list);
    return is_listed;
}

/* Appends the steps that restrict the ACLs of these paths. needs_root says that this mount creates
 * its files in /, so that it must keep its access there. */
static void describe_restriction(struct buf *text, const char *paths, bool needs_root)
{
    if (lists_path(paths, "/zookeeper")) {
        buf_append_str(text, "first create /zookeeper/zkfs, with an ACL that lets only the writing "
                             "mounts create znodes there; ");
    }
    buf_printf(text,
               "only if every client that changes those znodes%s has %s, run zkcli with that login "
               "and `setAcl PATH auth::cdrwa,world:anyone:r` for each such path",
               lists_path(paths, "/") ? " (a writable mount without a chroot changes /)" : "",
               needs_root ? "this mount's login" : "an administrator's login");
}

/* Reports the top znodes that every client can change. */
static void add_open_root(const struct audit_input *in, struct findings *f, const char *paths)
{
    char *hosts = audit_fact(in->facts, "hosts");
    bool needs_root = lists_path(paths, "/") && audit_is_writable(in) && !hosts_chroot(hosts)[0];
    bool has_login = audit_is_set(in, "login") || audit_has_fact(in->facts, "certificate_expiry");
    struct buf text = BUF_EMPTY;
    if (needs_root && !has_login) {
        buf_append_str(&text, "first give this mount a login or a chroot, because it creates its "
                              "files in /, and then check again for the next step");
    } else {
        describe_restriction(&text, paths, needs_root);
    }
    char *remedy = buf_take_str(&text);
    findings_add_strict(f, AUDIT_OPEN_ROOT, remedy, "every client can change the ensemble's %s",
                        paths);
    free(remedy);
    free(hosts);
}

static void check_root(const struct audit_input *in, struct findings *f)
{
    if (audit_is_set(in, "embedded")) {
        return;
    }
    char *open = join_facts(in->facts, "open_root");
    char *unread = join_facts(in->facts, "unread_root");
    if (open[0]) {
        add_open_root(in, f, open);
    }
    if (unread[0]) {
        findings_skip_strict(f, AUDIT_OPEN_ROOT, "the mount cannot read the ACL of %s", unread);
    } else if (!open[0] && !audit_is_set(in, "sample_done")) {
        findings_skip_strict(f, AUDIT_OPEN_ROOT, AUDIT_NO_SAMPLE);
    }
    free(unread);
    free(open);
}

static bool has_acl_entry(const struct audit_input *in, const char *start)
{
    char *acl = audit_fact(in->facts, "acl");
    bool is_found = false;
    for (char *rest = acl; rest && !is_found;) {
        is_found = strncmp(strsep(&rest, ","), start, strlen(start)) == 0;
    }
    free(acl);
    return is_found;
}

/* Returns true if a sampled znode could cause the finding open-znodes. */
static bool depends_on_sample(const struct audit_input *in)
{
    bool is_restricted =
        audit_has_fact(in->facts, "acl") && !has_acl_entry(in, "world:anyone:cdrwa");
    return audit_is_writable(in) && is_restricted;
}

/* Reports a sample of znodes that is empty, or that has skipped a directory which is too large to
 * list. One such directory has more znodes than the whole sample. */
static void check_sample(const struct audit_input *in, struct findings *f)
{
    uint64_t large_count = audit_number(in->facts, "large_count");
    if (!audit_is_set(in, "sampled") && audit_is_set(in, "sample_done")) {
        findings_add_strict(f, AUDIT_EMPTY_SAMPLE,
                            "compare the mount's chroot and login with the tree and its ACL",
                            "the sample is empty, because the top directory is missing or its ACL "
                            "keeps the mount out");
    } else if (!audit_is_set(in, "sampled")) {
        findings_add_strict(f, AUDIT_EMPTY_SAMPLE, "check again when the mount has a server",
                            "the sample is empty, because " AUDIT_NO_SAMPLE);
    } else if (!depends_on_sample(in)) {
        return;
    } else if (large_count > 0) {
        char *path = audit_fact(in->facts, "large_path");
        char *others = audit_describe_others(large_count);
        findings_add_strict(f, AUDIT_EMPTY_SAMPLE,
                            "review the ACLs that `zkcli export` prints for such a directory, and "
                            "then use --ignore empty-sample",
                            "%s is too large to list, so none of its entries was examined%s",
                            audit_shown_path(path), others);
        free(others);
        free(path);
    }
}

static void check_auth_acl(const struct audit_input *in, struct findings *f)
{
    if (!audit_is_writable(in) || audit_is_set(in, "embedded") || !has_acl_entry(in, "auth:")) {
        return;
    }
    char *doubt;
    const char *apache = audit_find_apache(in, &doubt);
    if (apache) {
        findings_add_strict(f, AUDIT_AUTH_ACL_ON_APACHE,
                            "replace the entry auth with one acl= for each entry that `getfattr -n "
                            "user.zk.acl` shows for a file that this mount has created",
                            "%s is Apache's server, and a large change under an ACL of the scheme "
                            "auth can keep it from restarting",
                            apache);
    } else if (doubt) {
        findings_skip_strict(f, AUDIT_AUTH_ACL_ON_APACHE, "%s", doubt);
    }
    free(doubt);
}

/* ---- credentials ----------------------------------------------------------------------------- */

static void check_login(const struct audit_input *in, struct findings *f)
{
    if (!audit_may_send_cleartext_login(in->facts)) {
        return;
    }
    if (!in->shares_network) {
        findings_skip_strict(f, AUDIT_CLEARTEXT_LOGIN, AUDIT_OTHER_NETWORK);
    } else if (in->remote_host) {
        findings_add_strict(f, AUDIT_CLEARTEXT_LOGIN,
                            "give the servers a secureClientPort, list those ports, and add tls "
                            "and tls_ca= to the mount's options",
                            "the mount's login and data travel to %s without TLS", in->remote_host);
    } else if (in->unlocated_host) {
        findings_skip_strict(f, AUDIT_CLEARTEXT_LOGIN, "the address of %s is unknown",
                             in->unlocated_host);
    }
}

static void check_certificate(const struct audit_input *in, struct findings *f)
{
    static const char remedy[] = "renew the certificate in tls_cert= with the same subject, and "
                                 "let a new daemon take over";
    int64_t expiry_s = (int64_t)audit_number(in->facts, "certificate_expiry");
    if (!audit_has_fact(in->facts, "certificate_expiry")) {
        return;
    } else if (expiry_s <= 0) {
        findings_skip_strict(f, AUDIT_EXPIRING_CERTIFICATE, "the daemon has not read it yet");
    } else if (expiry_s <= in->now_s) {
        findings_add_strict(f, AUDIT_EXPIRING_CERTIFICATE, remedy,
                            "the mount's certificate has expired");
    } else if (expiry_s - in->now_s <= (int64_t)CERTIFICATE_DAYS_MIN * DAY_S) {
        int64_t days = (expiry_s - in->now_s + DAY_S - 1) / DAY_S;
        findings_add_strict(f, AUDIT_EXPIRING_CERTIFICATE, remedy,
                            "the mount's certificate expires within %" PRId64 " day%s", days,
                            days == 1 ? "" : "s");
    }
}

/* ---- local files ----------------------------------------------------------------------------- */

static void check_file(const struct audit_file *file, struct findings *f)
{
    bool is_cache = file->option[0] == '\0';
    enum audit_check check = is_cache ? AUDIT_READABLE_DATA : AUDIT_READABLE_SECRET;
    if (file->error[0]) {
        findings_skip_strict(f, check, "%s: %s", file->path, file->error);
    } else if (file->is_public) {
        char *quoted = shell_quote(file->path);
        /* The daemon rejects a disk cache that its group can read. */
        char *remedy = xasprintf("run `chmod %s %s`%s", is_cache ? "go=" : "o=", quoted,
                                 is_cache ? "" : ", and replace the secret if it may have leaked");
        findings_add_strict(f, check, remedy, "every user of this host can read %s%s",
                            is_cache ? "the disk cache " : file->option, file->path);
        free(remedy);
        free(quoted);
    }
    if (is_cache && file->temporary_place) {
        findings_add_strict(f, AUDIT_TEMPORARY_DIRECTORY,
                            "set cache_dir= to a directory on a lasting disk or volume, such as "
                            "/var/cache/zkfs-NAME",
                            "the disk cache %s is %s, so it can be gone when the mount has to "
                            "start without a server",
                            file->path, file->temporary_place);
    } else if (is_cache && file->error[0]) {
        findings_skip_strict(f, AUDIT_TEMPORARY_DIRECTORY, "%s: %s", file->path, file->error);
    }
}

static void check_files(const struct audit_input *in, struct findings *f)
{
    if (in->shares_resolver) {
        for (size_t i = 0; i < in->file_count; i++) {
            check_file(&in->files[i], f);
        }
        return;
    }
    const char *reason = "the daemon is in another mount namespace";
    if (audit_has_fact(in->facts, "secret")) {
        findings_skip_strict(f, AUDIT_READABLE_SECRET, "%s", reason);
    }
    if (audit_has_fact(in->facts, "cache_max")) {
        findings_skip_strict(f, AUDIT_READABLE_DATA, "%s", reason);
        findings_skip_strict(f, AUDIT_TEMPORARY_DIRECTORY, "%s", reason);
    }
}

bool audit_may_send_cleartext_login(const char *facts)
{
    return audit_number(facts, "login") && !audit_number(facts, "tls") &&
           !audit_number(facts, "embedded");
}

void audit_run_strict(const struct audit_input *in, struct findings *f)
{
    check_local_users(in, f);
    check_root(in, f);
    check_sample(in, f);
    check_auth_acl(in, f);
    check_login(in, f);
    check_certificate(in, f);
    check_files(in, f);
}
