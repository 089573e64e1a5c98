/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/check_rules.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/shell_quote.h"
#include "common/xalloc.h"

enum { EXPIRY_NOTICE_S = 30 * 24 * 3600 };

/* Scripts use these names, so they must never change. */
const char *const check_names[CHECK_COUNT] = {
    [CHECK_MISTYPED_MEMBER] = "mistyped-member",
    [CHECK_VOLATILE] = "volatile",
    [CHECK_ACLS_OFF] = "acls-off",
    [CHECK_REJECTED_CERTIFICATE] = "rejected-certificate",
    [CHECK_FOREIGN_ADDRESS] = "foreign-address",
    [CHECK_LOOPBACK_NAME] = "loopback-name",
    [CHECK_UNRESOLVED_MEMBER] = "unresolved-member",
    [CHECK_TWO_VOTERS] = "two-voters",
    [CHECK_TEMPORARY_DIRECTORY] = "temporary-directory",
    [CHECK_READABLE_DATA] = "readable-data",
    [CHECK_READABLE_SECRET] = "readable-secret",
    [CHECK_OPEN_ROOT] = "open-root",
    [CHECK_CLEARTEXT_QUORUM] = "cleartext-quorum",
    [CHECK_CLEARTEXT_LOGIN] = "cleartext-login",
    [CHECK_EXPIRING_CERTIFICATE] = "expiring-certificate",
    [CHECK_LOCAL_CLIENTS_ONLY] = "local-clients-only",
    [CHECK_CONFIG_WARNING] = "config-warning",
};

/* ---- members --------------------------------------------------------------------------------- */

static void judge_mistyped_members(const struct check_facts *facts, struct findings *f)
{
    if (facts->mistyped_voter) {
        findings_add(f, CHECK_MISTYPED_MEMBER,
                     "write each member's key as server.N, in lower case, and restart the server; "
                     "if clients have written to several servers, first choose the data to keep",
                     "the server ignores the key %s, which looks like a member's line, and "
                     "therefore runs alone",
                     facts->mistyped_voter);
    }
}

static char *describe_address_remedy(const struct check_facts *facts)
{
    const struct quorum_server *local = facts->address.local_member;
    if (local) {
        return xasprintf("if this host is server.%" PRId64 ", write that number to %s/myid, and "
                         "otherwise correct the server.N lines; then restart the server",
                         local->sid, facts->cfg->data_dir);
    }
    return xstrdup("correct myid or the line, or set quorumListenOnAllIPs=true if this host is "
                   "behind NAT; then restart the server");
}

/* Reports a server.N line on whose address this host cannot listen. The finding needs --strict,
 * because the server may run on another machine or in another network namespace, even if its data
 * are visible here. A plain check mentions it only if this host has another member's address. */
static void judge_own_address(const struct check_facts *facts, struct findings *f)
{
    const struct check_address *a = &facts->address;
    const char *host = facts->self->addresses[0].host;
    if (facts->cfg->quorum_listens_on_all || a->listening == LISTENING_POSSIBLE) {
        return;
    }
    if (a->listening == LISTENING_UNKNOWN) {
        findings_skip_strict(f, CHECK_FOREIGN_ADDRESS, "%s has no address that can be tried here",
                             host);
        return;
    }
    char *remedy = describe_address_remedy(facts);
    findings_add_strict(f, CHECK_FOREIGN_ADDRESS, remedy,
                        "myid names server.%" PRId64 ", but this host cannot listen on %s, so the "
                        "other members cannot connect to a server that runs here",
                        facts->self->sid, host);
    free(remedy);
    if (a->local_member && facts->level != FINDINGS_STRICT) {
        findings_skip(f, CHECK_FOREIGN_ADDRESS,
                      "this host cannot listen on %s, so myid is wrong, unless the server runs on "
                      "another host or in another network namespace",
                      host);
    }
}

static bool is_package_address(const char *host)
{
    return host && strcmp(host, "127.0.0.1") == 0;
}

/* Reports a member that still has the package's clientPortAddress=127.0.0.1. A server with a TLS
 * port gets no finding, because it may restrict its unencrypted port on purpose. */
static void judge_client_address(const struct check_facts *facts, struct findings *f)
{
    if (is_package_address(facts->cfg->client_port_address) &&
        is_package_address(facts->plain_port.host) && !facts->has_tls_port) {
        findings_add_strict(f, CHECK_LOCAL_CLIENTS_ONLY,
                            "remove the key clientPortAddress, and restart the server",
                            "with clientPortAddress=127.0.0.1, clients on other hosts cannot "
                            "connect to this member");
    }
}

/* ---- certificates ---------------------------------------------------------------------------- */

/* Returns "PATH: the certificate expires on DATE" or a similar clause, or NULL if the certificate
 * is valid for more than 30 days. The caller frees the result. */
static char *describe_dates(const struct check_certificate *c, int64_t now_s)
{
    struct tls_validity validity = c->validity;
    validity.warn_from_s = validity.not_after_s - EXPIRY_NOTICE_S;
    char *text = tls_validity_describe(&validity, c->path, now_s);
    char *advice = text ? strrchr(text, ';') : NULL;
    if (advice) {
        *advice = '\0';
    }
    return text;
}

/* Returns true if this server presents its certificate whenever it connects to another member. The
 * other members are assumed to have the TLS settings of this file. Without sslQuorum this server
 * does not start TLS connections, and with clientAuth=none no member asks for its certificate. */
static bool always_presents_certificate(const struct config *cfg)
{
    return cfg->ssl_quorum && cfg->quorum_tls.client_auth != TLS_CLIENT_AUTH_NONE;
}

static void reject_certificate(const struct check_facts *facts, struct findings *f,
                               const char *remedy, const char *fault)
{
    if (always_presents_certificate(facts->cfg)) {
        findings_add(f, CHECK_REJECTED_CERTIFICATE, remedy,
                     "%s, so the other members reject this server", fault);
    } else {
        findings_skip(f, CHECK_REJECTED_CERTIFICATE,
                      "%s, but the other members may never ask for it", fault);
    }
}

/* Reports a certificate that does not name the host in this server's own line. Each other member
 * compares the certificate with its own file, which may list this server under another name. That
 * is usual if this server's line has an IP address or localhost. So the finding needs --strict,
 * unless the server awaits its first leader and the certificate belongs to other members. A server
 * that the others do not list yet may present such a certificate. That is possible for an observer,
 * and for a server that waits for a reconfig. */
static void judge_missing_name(const struct check_facts *facts, struct findings *f)
{
    const struct check_certificate *c = &facts->certificates[CERTIFICATE_QUORUM];
    const char *host = facts->self->addresses[0].host;
    bool has_name = !facts->address.is_numeric && !facts->address.is_loopback;
    bool may_be_unlisted = facts->self->is_observer || facts->cfg->reconfig_enabled;
    char *remedy = xasprintf("unless the other members list this server under a name in its "
                             "certificate, install a certificate with the name that they use, "
                             "such as %s, as a subject alternative name, and restart the server",
                             host);
    char *fault = xasprintf("%s: the certificate does not name %s, the host of server.%" PRId64,
                            c->path, host, facts->self->sid);
    if (!always_presents_certificate(facts->cfg) ||
        (has_name && c->names_only_others && facts->awaits_first_leader && !may_be_unlisted)) {
        reject_certificate(facts, f, remedy, fault);
    } else {
        findings_add_strict(f, CHECK_REJECTED_CERTIFICATE, remedy,
                            "%s, so a member whose file has the same line rejects this server",
                            fault);
        if (has_name && facts->level != FINDINGS_STRICT) {
            findings_skip(f, CHECK_REJECTED_CERTIFICATE,
                          "%s, but the other members may list this server under another name",
                          fault);
        }
    }
    free(fault);
    free(remedy);
}

/* Reports an expired certificate. The other members accept it if their trust stores contain that
 * very certificate, which this host cannot see. So the finding needs --strict, unless the server
 * awaits its first leader. */
static void judge_expired_certificate(const struct check_facts *facts, struct findings *f)
{
    static const char remedy[] = "renew the certificate, and restart the server";
    char *fault = describe_dates(&facts->certificates[CERTIFICATE_QUORUM], facts->now_s);
    if (!always_presents_certificate(facts->cfg) || facts->awaits_first_leader) {
        reject_certificate(facts, f, remedy, fault);
    } else {
        findings_add_strict(f, CHECK_REJECTED_CERTIFICATE, remedy,
                            "%s, so the other members reject this server, unless their trust "
                            "stores contain this very certificate",
                            fault);
        if (facts->level != FINDINGS_STRICT) {
            findings_skip(f, CHECK_REJECTED_CERTIFICATE,
                          "%s, but the other members' trust stores may contain this very "
                          "certificate",
                          fault);
        }
    }
    free(fault);
}

static void judge_member_certificate(const struct check_facts *facts, struct findings *f)
{
    const struct check_certificate *c = &facts->certificates[CERTIFICATE_QUORUM];
    if (!c->path || !config_has_quorum_tls(facts->cfg)) {
        return;
    }
    if (tls_validity_state(&c->validity, facts->now_s) == TLS_EXPIRED && !c->is_pinned) {
        judge_expired_certificate(facts, f);
    }
    if (!facts->cfg->quorum_tls.verifies_hostname || c->names_self) {
        return;
    }
    if (facts->address.is_wildcard) {
        findings_skip_strict(f, CHECK_REJECTED_CERTIFICATE,
                             "this server's line has %s instead of its name",
                             facts->self->addresses[0].host);
        return;
    }
    judge_missing_name(facts, f);
}

/* Returns true if an earlier port has the same key store, which is then reported only once. */
static bool repeats_earlier_certificate(const struct check_facts *facts, size_t index)
{
    for (size_t i = 0; i < index; i++) {
        const char *earlier = facts->certificates[i].path;
        if (earlier && strcmp(earlier, facts->certificates[index].path) == 0) {
            return true;
        }
    }
    return false;
}

static void judge_expiry(const struct check_facts *facts, struct findings *f)
{
    for (size_t i = 0; i < CERTIFICATE_COUNT; i++) {
        const struct check_certificate *c = &facts->certificates[i];
        if (!c->path || repeats_earlier_certificate(facts, i)) {
            continue;
        }
        char *text = describe_dates(c, facts->now_s);
        if (text) {
            findings_add_strict(f, CHECK_EXPIRING_CERTIFICATE,
                                "install a certificate that is valid now and for more than 30 "
                                "days, and restart the server",
                                "%s", text);
        }
        free(text);
    }
}

/* ---- files ----------------------------------------------------------------------------------- */

static bool is_in_tmp(const char *path)
{
    return path && (strcmp(path, "/tmp") == 0 || strncmp(path, "/tmp/", strlen("/tmp/")) == 0);
}

static void judge_place(const struct check_directory *d, struct findings *f)
{
    if (is_in_tmp(d->path) || is_in_tmp(d->resolved)) {
        findings_add_strict(f, CHECK_TEMPORARY_DIRECTORY,
                            "stop the server, move the directory to a lasting place such as "
                            "/var/lib, and change the key",
                            "%s=%s is in /tmp, which many systems empty at boot or after some days",
                            d->key, d->path);
    } else if (d->is_on_overlay) {
        findings_add_strict(f, CHECK_TEMPORARY_DIRECTORY,
                            "stop the server, copy the directory to a volume, and mount that "
                            "volume in its place",
                            "%s=%s is on an overlay file system, so the data are lost when the "
                            "container is replaced",
                            d->key, d->path);
    } else if (!d->resolved) {
        findings_skip_strict(f, CHECK_TEMPORARY_DIRECTORY, "%s: %s", d->path, strerror(d->error));
    }
}

static void judge_modes(const struct check_directory *d, struct findings *f)
{
    if (d->is_readable) {
        char *dir = shell_quote(d->path);
        char *remedy = xasprintf("run `chmod o-rwx %s/version-2`", dir);
        findings_add_strict(f, CHECK_READABLE_DATA, remedy,
                            "every local user can read files in %s=%s, which hold the data of all "
                            "znodes regardless of their ACLs",
                            d->key, d->path);
        free(remedy);
        free(dir);
    } else if (d->error != 0) {
        findings_skip_strict(f, CHECK_READABLE_DATA, "%s: %s", d->path, strerror(d->error));
    }
}

static void judge_files(const struct check_facts *facts, struct findings *f)
{
    for (size_t i = 0; i < 2 && facts->directories[i].key; i++) {
        judge_place(&facts->directories[i], f);
        judge_modes(&facts->directories[i], f);
    }
    for (size_t i = 0; i < facts->readable_secret_count; i++) {
        char *file = shell_quote(facts->readable_secrets[i]);
        char *remedy =
            xasprintf("make the server's user the file's owner, and run `chmod o-rwx %s`", file);
        findings_add_strict(f, CHECK_READABLE_SECRET, remedy,
                            "every local user can read %s, which holds a key or a login",
                            facts->readable_secrets[i]);
        free(remedy);
        free(file);
    }
}

/* ---- access ---------------------------------------------------------------------------------- */

/* Returns the start of the remedy for one of check_top_znodes, which says what to do first so that
 * no working client is locked out. */
static const char *describe_login_for(const char *path)
{
    if (strcmp(path, "/") == 0) {
        return "first give every client that creates or deletes top-level znodes, such as a "
               "writable mount without a chroot, either a chroot that exists or an "
               "administrator's login, or it will be locked out; then, with that login in FILE,";
    }
    if (strcmp(path, "/zookeeper") == 0) {
        return "first create /zookeeper/zkfs, with an ACL that lets only the writing mounts create "
               "znodes there; then, with an administrator's login in FILE,";
    }
    return "with an administrator's login in FILE,";
}

static void judge_top_znodes(const struct check_facts *facts, struct findings *f)
{
    if (facts->tree_error) {
        findings_skip_strict(f, CHECK_OPEN_ROOT, "%s", facts->tree_error);
    }
    for (size_t i = 0; i < CHECK_TOP_ZNODES; i++) {
        if (facts->is_open[i]) {
            char *remedy = xasprintf("%s run `zkcli -server SERVER -o auth_file=FILE setAcl %s "
                                     "auth::cdrwa,world:anyone:r`",
                                     describe_login_for(check_top_znodes[i]), check_top_znodes[i]);
            findings_add_strict(f, CHECK_OPEN_ROOT, remedy,
                                "the ACL of %s lets every client change that znode or its list "
                                "of children",
                                check_top_znodes[i]);
            free(remedy);
        }
    }
}

static bool has_one_host(const struct quorum_config *members)
{
    for (size_t i = 0; i < members->server_count; i++) {
        const struct quorum_server *s = &members->servers[i];
        if (s->address_count > 1 ||
            strcmp(s->addresses[0].host, members->servers[0].addresses[0].host) != 0) {
            return false;
        }
    }
    return true;
}

static void judge_quorum_encryption(const struct check_facts *facts, struct findings *f)
{
    if (facts->is_quorum_on_loopback || has_one_host(facts->cfg->members)) {
        return;
    }
    if (!facts->cfg->ssl_quorum) {
        findings_add_strict(f, CHECK_CLEARTEXT_QUORUM,
                            "restart the members one at a time, in three rounds: first add "
                            "portUnification=true, ssl.quorum.keyStore.location and "
                            "ssl.quorum.trustStore.location, then add sslQuorum=true, and last "
                            "remove portUnification",
                            "the members send each other all data without TLS");
    } else if (facts->cfg->quorum_port_unification) {
        findings_add_strict(f, CHECK_CLEARTEXT_QUORUM,
                            "once every member has sslQuorum=true, remove the key portUnification, "
                            "and restart the server",
                            "with portUnification=true, a host without a certificate can still "
                            "connect as a member");
    }
}

static void judge_login_encryption(const struct check_facts *facts, struct findings *f)
{
    const struct config *cfg = facts->cfg;
    bool has_logins = facts->has_login_acl || facts->has_sasl_users || cfg->super_digest;
    if (facts->is_plain_port_public && has_logins) {
        findings_add_strict(f, CHECK_CLEARTEXT_LOGIN,
                            "set up secureClientPort, move all clients to that port, remove the "
                            "other client port, and restart the server",
                            "clients on other hosts can log in on port %d without TLS, which "
                            "exposes their data and any digest password",
                            facts->plain_port.port);
    } else if (facts->is_plain_port_public && facts->tree_error) {
        findings_skip_strict(f, CHECK_CLEARTEXT_LOGIN, "%s", facts->tree_error);
    }
    if (facts->is_admin_port_public && cfg->admin_editors && !cfg->admin_https_only) {
        findings_add_strict(f, CHECK_CLEARTEXT_LOGIN,
                            "set admin.forceHttps=true and ssl.quorum.keyStore.location, and "
                            "restart the server",
                            "the users in admin.editors can send their passwords to the admin "
                            "port from other hosts without TLS");
    }
}

void check_rules_apply(const struct check_facts *facts, struct findings *f)
{
    judge_mistyped_members(facts, f);
    if (facts->self && facts->cfg->members->server_count > 1) {
        judge_own_address(facts, f);
        judge_member_certificate(facts, f);
        judge_client_address(facts, f);
        judge_quorum_encryption(facts, f);
    }
    judge_expiry(facts, f);
    judge_files(facts, f);
    judge_top_znodes(facts, f);
    judge_login_encryption(facts, f);
}
