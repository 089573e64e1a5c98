/* SPDX-License-Identifier: Apache-2.0 */
#include "ctl/core/audit.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/hosts.h"
#include "common/shell_quote.h"
#include "common/xalloc.h"
#include "ctl/core/audit_facts.h"
#include "ctl/core/audit_parts.h"

/* The fewest failed inotify events that cause a finding. Even a healthy mount fails to raise a few
 * events, for example if a file is deleted just after it has changed. */
enum { FAILED_EVENTS_MIN = 3 };

const char *const audit_names[AUDIT_CHECK_COUNT] = {
    [AUDIT_SEPARATE_SERVERS] = "separate-servers",
    [AUDIT_OPEN_ACL] = "open-acl",
    [AUDIT_POSIX_ON_APACHE] = "posix-on-apache",
    [AUDIT_OPEN_ZNODES] = "open-znodes",
    [AUDIT_UNUSABLE_SERVER] = "unusable-server",
    [AUDIT_NO_EVENTS] = "no-events",
    [AUDIT_MIXED_READS] = "mixed-reads",
    [AUDIT_ONE_SERVER] = "one-server",
    [AUDIT_DISK_CACHE] = "disk-cache",
    [AUDIT_REQUEST_TIMEOUT] = "request-timeout",
    [AUDIT_OLD_DAEMON] = "old-daemon",
    [AUDIT_OPEN_TO_ALL_USERS] = "open-to-all-users",
    [AUDIT_READABLE_SECRET] = "readable-secret",
    [AUDIT_READABLE_DATA] = "readable-data",
    [AUDIT_OPEN_ROOT] = "open-root",
    [AUDIT_CLEARTEXT_LOGIN] = "cleartext-login",
    [AUDIT_AUTH_ACL_ON_APACHE] = "auth-acl-on-apache",
    [AUDIT_EXPIRING_CERTIFICATE] = "expiring-certificate",
    [AUDIT_TEMPORARY_DIRECTORY] = "temporary-directory",
    [AUDIT_EMPTY_SAMPLE] = "empty-sample",
};

/* ---- the daemon's facts ---------------------------------------------------------------------- */

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool audit_is_set(const struct audit_input *in, const char *key)
{
    return audit_number(in->facts, key) != 0;
}

bool audit_is_writable(const struct audit_input *in)
{
    return !in->is_read_only && !audit_is_set(in, "read_only");
}

/* ---- access ---------------------------------------------------------------------------------- */

static void check_open_acl(const struct audit_input *in, struct findings *f)
{
    if (!audit_is_writable(in) || audit_is_set(in, "embedded") ||
        audit_has_fact(in->facts, "acl")) {
        return;
    }
    if (audit_is_set(in, "open_top")) {
        findings_add(f, AUDIT_OPEN_ACL,
                     "add a login and acl=auth::cdrwa to the mount's options on every host, or "
                     "acl=world:anyone:cdrwa if clients without that login must use new files",
                     "the top directory is open and the mount has no acl=, so every client can "
                     "read and change its new files");
    } else if (!audit_is_set(in, "sample_done")) {
        findings_skip(f, AUDIT_OPEN_ACL, AUDIT_NO_SAMPLE);
    }
}

const char *audit_shown_path(const char *path)
{
    return path[0] == '/' && path[1] ? path + 1 : "the top directory";
}

char *audit_describe_others(uint64_t count)
{
    return count > 1 ? xasprintf(" (and %" PRIu64 " more in the sample)", count - 1) : xstrdup("");
}

/* Returns true if the ACL must not be printed. A digest entry has the hash of a password, and users
 * of zkCli.sh write the password itself into an entry of the scheme auth. */
static bool may_contain_secret(const char *acl)
{
    for (const char *at = acl; (at = strstr(at, "auth:")) != NULL; at++) {
        if (!has_prefix(at, "auth::")) {
            return true;
        }
    }
    return strstr(acl, "digest:") != NULL;
}

/* Returns the remedy for a znode that every client can change, which includes a zkcli command. The
 * caller frees the result. */
static char *describe_set_acl(const struct audit_input *in, const char *path)
{
    char *hosts = audit_fact(in->facts, "hosts");
    const char *chroot = hosts_chroot(hosts);
    char *whole = xasprintf("%s%s", chroot, chroot[0] && strcmp(path, "/") == 0 ? "" : path);
    char *acl = audit_fact(in->facts, "acl");
    bool hides_acl = may_contain_secret(acl);
    /* setAcl -R on / would also change /zookeeper, on whose ACLs other clients rely. */
    bool contains_zookeeper = strcmp(whole, "/") == 0;
    char *quoted_path = shell_quote(whole);
    char *quoted_acl = shell_quote(hides_acl ? "ACL" : acl);
    char *remedy =
        xasprintf("unless other applications need that access, run zkcli with the "
                  "mount's login and `setAcl %s %s`%s%s",
                  quoted_path, quoted_acl, hides_acl ? ", where ACL is the value of acl=" : "",
                  contains_zookeeper ? "" : "; -R includes the subtree");
    free(quoted_acl);
    free(quoted_path);
    free(acl);
    free(whole);
    free(hosts);
    return remedy;
}

static void check_open_znodes(const struct audit_input *in, struct findings *f)
{
    uint64_t count = audit_number(in->facts, "open_count");
    if (!audit_is_writable(in) || !audit_has_fact(in->facts, "acl")) {
        return;
    }
    if (count > 0) {
        char *path = audit_fact(in->facts, "open_path");
        char *others = audit_describe_others(count);
        char *remedy = describe_set_acl(in, path);
        findings_add(f, AUDIT_OPEN_ZNODES, remedy, "in spite of acl=, every client can change %s%s",
                     audit_shown_path(path), others);
        free(remedy);
        free(others);
        free(path);
    } else if (!audit_is_set(in, "sample_done")) {
        findings_skip(f, AUDIT_OPEN_ZNODES, AUDIT_NO_SAMPLE);
    }
}

/* ---- servers --------------------------------------------------------------------------------- */

static bool has_version(const struct audit_server *s)
{
    return s->contact == AUDIT_CONNECTED && has_prefix(s->reply, "Zookeeper version: ");
}

const char *audit_find_apache(const struct audit_input *in, char **doubt)
{
    const char *unknown = NULL;
    *doubt = NULL;
    for (size_t i = 0; i < in->server_count; i++) {
        const struct audit_server *s = &in->servers[i];
        if (has_version(s) && !strstr(s->reply, "-zkfs-")) {
            return s->address;
        }
        unknown = unknown || has_version(s) ? unknown : s->address;
    }
    if (!in->shares_network) {
        *doubt = xstrdup(AUDIT_OTHER_NETWORK);
    } else if (audit_is_set(in, "tls")) {
        *doubt = xstrdup("zkfsctl cannot read a version through TLS");
    } else if (unknown) {
        *doubt = xasprintf("the version of %s is unknown", unknown);
    }
    return NULL;
}

static void check_posix_on_apache(const struct audit_input *in, struct findings *f)
{
    if (!audit_is_writable(in) || !audit_is_set(in, "posix") || audit_is_set(in, "embedded")) {
        return;
    }
    char *doubt;
    const char *apache = audit_find_apache(in, &doubt);
    if (apache) {
        findings_add(f, AUDIT_POSIX_ON_APACHE,
                     "add ro to the mount's options, or replace the server with zkserver; you "
                     "can also remove posix, which private files do not need",
                     "%s is Apache's server, and the modes that this mount stores can keep it "
                     "from restarting",
                     apache);
    } else if (doubt) {
        findings_skip(f, AUDIT_POSIX_ON_APACHE, "%s", doubt);
    }
    free(doubt);
}

/* A proxy may pass on sessions but no four-letter words. So a server that does not reply to srvr is
 * reported only if another server of the list has replied. */
static void check_server(const struct audit_input *in, const struct audit_server *s,
                         bool is_reply_expected, struct findings *f)
{
    static const char remedy[] = "correct the entry in the mount's list of servers, or repair the "
                                 "server or the network";
    if (s->contact == AUDIT_UNRESOLVED && !in->shares_resolver) {
        findings_skip(f, AUDIT_UNUSABLE_SERVER,
                      "%s does not resolve outside the daemon's mount namespace", s->address);
    } else if (s->contact != AUDIT_CONNECTED) {
        findings_add(f, AUDIT_UNUSABLE_SERVER, remedy, "%s does not %s: %s", s->address,
                     s->contact == AUDIT_UNRESOLVED ? "resolve" : "answer", s->error);
    } else if (audit_is_set(in, "tls") || has_version(s)) {
        return;
    } else if (strstr(s->reply, "not currently serving")) {
        findings_add(f, AUDIT_UNUSABLE_SERVER, "read the server's log to find out why",
                     "%s is running, but does not serve clients", s->address);
    } else if (is_reply_expected && !strstr(s->reply, "whitelist")) {
        findings_add(f, AUDIT_UNUSABLE_SERVER, remedy,
                     "%s accepts connections, but does not answer as a ZooKeeper client port does",
                     s->address);
    } else {
        findings_skip(f, AUDIT_UNUSABLE_SERVER, "%s does not answer srvr", s->address);
    }
}

static void check_servers(const struct audit_input *in, struct findings *f)
{
    bool is_reply_expected = false;
    for (size_t i = 0; i < in->server_count; i++) {
        is_reply_expected = is_reply_expected || has_version(&in->servers[i]);
    }
    for (size_t i = 0; i < in->server_count; i++) {
        check_server(in, &in->servers[i], is_reply_expected, f);
    }
    if (!in->shares_network) {
        findings_skip(f, AUDIT_UNUSABLE_SERVER, AUDIT_OTHER_NETWORK);
    } else if (audit_is_set(in, "tls") && in->server_count > 1) {
        /* The mount's own session tests a single server, but says nothing about further servers. */
        static const char reason[] = "zkfsctl cannot query a server through TLS";
        findings_skip(f, AUDIT_SEPARATE_SERVERS, reason);
        findings_skip(f, AUDIT_UNUSABLE_SERVER, reason);
    }
}

/* Returns the first pair with this relation, or NULL. */
static const struct audit_pair *find_pair(const struct audit_input *in, enum member_relation wanted)
{
    for (size_t i = 0; i < in->pair_count; i++) {
        if (member_state_compare(in->pairs[i].replies) == wanted) {
            return &in->pairs[i];
        }
    }
    return NULL;
}

/* Returns the address of a reachable server that has not named its role, or NULL. */
static const char *find_unknown_role(const struct audit_input *in)
{
    for (size_t i = 0; i < in->server_count; i++) {
        const struct audit_server *s = &in->servers[i];
        if (s->contact == AUDIT_CONNECTED && member_state_parse(s->reply).role == MEMBER_UNKNOWN) {
            return s->address;
        }
    }
    return NULL;
}

/* Reports listed servers that are not one ensemble. A healthy ensemble can have two leaders of
 * different epochs for a moment, so only --strict reports such a pair. */
static void check_ensemble(const struct audit_input *in, struct findings *f)
{
    static const char remedy[] = "list only the servers of one ensemble; if they were meant to be "
                                 "one, export each server's data before you correct their server.N "
                                 "lines";
    const struct audit_pair *separate = find_pair(in, RELATION_SEPARATE);
    const struct audit_pair *rivals = find_pair(in, RELATION_RIVALS);
    const char *unknown = find_unknown_role(in);
    if (separate) {
        findings_add(f, AUDIT_SEPARATE_SERVERS, remedy,
                     "%s (%s) and %s (%s) are not one ensemble, so hosts can see different trees "
                     "and hold the same lock",
                     separate->names[0], member_role_name(separate->replies[0].role),
                     separate->names[1], member_role_name(separate->replies[1].role));
    } else if (rivals) {
        findings_add_strict(f, AUDIT_SEPARATE_SERVERS, remedy,
                            "%s and %s both lead, so they are not one ensemble, unless one of them "
                            "has only just been replaced",
                            rivals->names[0], rivals->names[1]);
        if (in->level != FINDINGS_STRICT) {
            findings_skip(f, AUDIT_SEPARATE_SERVERS, "%s and %s both lead, perhaps in an election",
                          rivals->names[0], rivals->names[1]);
        }
    } else if (!in->shares_network) {
        findings_skip_strict(f, AUDIT_SEPARATE_SERVERS, AUDIT_OTHER_NETWORK);
    } else if (unknown && in->server_count > 1 && !audit_is_set(in, "tls")) {
        findings_skip_strict(f, AUDIT_SEPARATE_SERVERS, "the role of %s is unknown", unknown);
    }
}

/* Returns true if `name` is the HOST in a line "server.N=HOST:PORT:PORT...". The two host names
 * also match if one of them lacks the domain. */
static bool is_member(const char *line, const char *name)
{
    char *host = audit_member_host(line);
    size_t len = strlen(host);
    size_t name_len = strlen(name);
    size_t shorter = len < name_len ? len : name_len;
    bool is_same = strncasecmp(host, name, shorter) == 0 &&
                   (len == name_len || host[shorter] == '.' || name[shorter] == '.');
    free(host);
    return is_same;
}

/* Reports a mount that knows only one member of a larger ensemble. If the mount's only address
 * belongs to no member, it is usually a load balancer, and is not reported. */
static void check_one_server(const struct audit_input *in, struct findings *f)
{
    char *list = audit_fact(in->facts, "hosts");
    size_t count;
    struct host *hosts = hosts_split(list, &count);
    if (count == 1 && audit_is_set(in, "follow_members") && !audit_is_set(in, "embedded")) {
        bool is_found = false;
        bool has_fallback = false;
        unsigned members = 0;
        const char *at = in->facts;
        for (const char *line; (line = audit_next_fact(&at, "member")) != NULL; members++) {
            if (!is_found && is_member(line, hosts[0].name)) {
                is_found = true;
            } else if (audit_member_has_client_port(line)) {
                has_fallback = true;
            }
        }
        if (is_found && members > 1 && !has_fallback) {
            findings_add(f, AUDIT_ONE_SERVER, "list all the servers, separated by commas",
                         "the mount knows only %s of the ensemble's %u members, and has no server "
                         "while that member is down",
                         hosts[0].text, members);
        } else if (members == 0 && !audit_is_set(in, "sample_done")) {
            findings_skip(f, AUDIT_ONE_SERVER, AUDIT_NO_SAMPLE);
        }
    }
    hosts_free(hosts, count);
    free(list);
}

/* ---- the host and the daemon ----------------------------------------------------------------- */

static void check_events(const struct audit_input *in, struct findings *f)
{
    uint64_t failed = audit_number(in->facts, "events_failed");
    uint64_t raised = audit_number(in->facts, "events_raised");
    if (failed >= FAILED_EVENTS_MIN && failed > raised) {
        findings_add(f, AUDIT_NO_EVENTS,
                     "look for the cause in the mount's log, with log_level=debug if necessary; a "
                     "sandbox or a security policy may block the process zkfs-events",
                     "the mount has failed to raise %" PRIu64 " of %" PRIu64
                     " inotify events, so watchers miss changes from other hosts",
                     failed, failed + raised);
    }
}

static void check_read_mode(const struct audit_input *in, struct findings *f)
{
    if (audit_is_set(in, "page_cache") && !audit_is_set(in, "page_cache_requested")) {
        findings_add(f, AUDIT_MIXED_READS,
                     "unmount and mount again, or add page_cache if programs need shared mappings",
                     "the mount has inherited page_cache from an earlier daemon, so a read during "
                     "a change can mix two versions of a file");
    }
}

static void check_disk_cache(const struct audit_input *in, struct findings *f)
{
    static const char remedy[] = "raise cache_max=, or name fewer subtrees with cache_paths=";
    uint64_t bytes = audit_number(in->facts, "cache_bytes");
    uint64_t max = audit_number(in->facts, "cache_max");
    if (audit_is_set(in, "cache_too_large")) {
        findings_add(f, AUDIT_DISK_CACHE, remedy,
                     "the tree exceeds cache_max=%" PRIu64 ", so the disk cache is not updated",
                     max);
    } else if (bytes * 10 > max * 9) {
        findings_add(f, AUDIT_DISK_CACHE, remedy,
                     "the disk cache holds %" PRIu64 " bytes, and will not be updated once the "
                     "tree exceeds cache_max=%" PRIu64,
                     bytes, max);
    }
}

static void check_request_timeout(const struct audit_input *in, struct findings *f)
{
    if (in->timeout_sysctl) {
        findings_add(f, AUDIT_REQUEST_TIMEOUT, "set the sysctl to 0, unmount, and mount again",
                     "the sysctl fs.fuse.%s is set, so the kernel aborts the mount if a program "
                     "waits that long for a lock",
                     in->timeout_sysctl);
    }
}

static void check_release(const struct audit_input *in, struct findings *f, const char *version)
{
    if (strverscmp(version, in->version) < 0) {
        findings_add(f, AUDIT_OLD_DAEMON,
                     "let a new daemon take over, with systemctl reload for a zkfs@ service, and "
                     "otherwise with the mount option takeover",
                     "the daemon is of release %s, but zkfsctl is of release %s", version,
                     in->version);
    }
}

static void describe_scope(const struct audit_input *in, struct findings *f, const char *version)
{
    uint64_t sampled = audit_number(in->facts, "sampled");
    uint64_t skipped = audit_number(in->facts, "skipped");
    char *rest = skipped == 0 ? xstrdup("")
                              : xasprintf(", and skipped %" PRIu64 " %s", skipped,
                                          skipped == 1 ? "directory" : "directories");
    findings_set_scope(f, "zkfs %s; sampled %" PRIu64 " znode%s%s", version, sampled,
                       sampled == 1 ? "" : "s", rest);
    findings_set_release(f, version);
    findings_set_sample(f, sampled, skipped);
    free(rest);
}

void audit_run(const struct audit_input *in, struct findings *f)
{
    check_request_timeout(in, f);
    check_open_acl(in, f);
    check_posix_on_apache(in, f);
    check_open_znodes(in, f);
    check_servers(in, f);
    check_ensemble(in, f);
    check_events(in, f);
    check_read_mode(in, f);
    check_one_server(in, f);
    check_disk_cache(in, f);
    audit_run_strict(in, f);
    char *version = audit_fact(in->facts, "version");
    check_release(in, f, version);
    describe_scope(in, f, version);
    free(version);
}
