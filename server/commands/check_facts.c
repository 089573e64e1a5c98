/* SPDX-License-Identifier: Apache-2.0 */
#include "server/commands/check_facts.h"

#include <errno.h>
#include <libgen.h>
#include <linux/magic.h>
#include <netinet/in.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "common/assert.h"
#include "common/clock.h"
#include "common/host_lookup.h"
#include "common/proto/opcode.h"
#include "common/public_file.h"
#include "common/security/certificate.h"
#include "common/security/jaas_file.h"
#include "common/security/secure_memory.h"
#include "common/security/tls_context.h"
#include "common/text_file.h"
#include "common/xalloc.h"
#include "server/config/config_doubt.h"
#include "server/config/config_http.h"
#include "server/config/membership.h"
#include "server/store/epoch_file.h"
#include "server/store/past_tree.h"

enum {
    CONFIG_BYTES_MAX = 1024 * 1024,
    /* A run without --strict must not take much memory away from a server on the same host. */
    HINT_DATA_BYTES_MAX = 16 * 1024 * 1024,
};

const char *const check_top_znodes[CHECK_TOP_ZNODES] = { "/", "/zookeeper", "/zookeeper/quota" };

/* ---- the lines of zoo.cfg -------------------------------------------------------------------- */

/* Returns true for a pipe or a terminal. check_config_load has already read each file, and a second
 * read of such a stream would block. path may be NULL. */
static bool is_stream(const char *path)
{
    struct stat st;
    return path && stat(path, &st) == 0 && !S_ISREG(st.st_mode);
}

static void find_mistyped_members(struct check_facts *facts)
{
    if (is_stream(facts->cfg->path)) {
        return;
    }
    char *text = secure_memory_new(CONFIG_BYTES_MAX);
    ssize_t len = text ? text_file_read(facts->cfg->path, text, CONFIG_BYTES_MAX) : -1;
    if (len > 0) {
        facts->mistyped_voter = config_find_mistyped_voter(text, (size_t)len);
    }
    secure_memory_free(text, CONFIG_BYTES_MAX);
}

/* ---- addresses ------------------------------------------------------------------------------- */

static bool is_loopback(const struct sockaddr *address)
{
    if (address->sa_family == AF_INET6) {
        return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)address)->sin6_addr);
    }
    return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
}

static bool is_wildcard(const struct sockaddr *address)
{
    if (address->sa_family == AF_INET6) {
        return IN6_IS_ADDR_UNSPECIFIED(&((const struct sockaddr_in6 *)address)->sin6_addr);
    }
    return ((const struct sockaddr_in *)address)->sin_addr.s_addr == htonl(INADDR_ANY);
}

enum check_reach check_reach_of(const char *host, int *status)
{
    struct addrinfo *found;
    *status = host_look_up(host, 0, 0, &found);
    if (*status != 0) {
        return REACH_UNRESOLVED;
    }
    enum check_reach reach = is_loopback(found->ai_addr) ? REACH_LOOPBACK : REACH_NETWORK;
    freeaddrinfo(found);
    return reach;
}

/* Returns true if other machines may be able to connect to this host. NULL means all addresses. */
static bool is_public(const char *host)
{
    int status;
    return !host || check_reach_of(host, &status) != REACH_LOOPBACK;
}

/* Tests whether this host can listen on the address. The address has port 0, so the test does not
 * collide with a running server. Unlike a list of the interfaces, bind(2) also respects the sysctl
 * ip_nonlocal_bind and local routes. */
static enum check_listening try_to_bind(const struct addrinfo *address)
{
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return LISTENING_UNKNOWN;
    }
    enum check_listening result = LISTENING_POSSIBLE;
    if (bind(fd, address->ai_addr, address->ai_addrlen) != 0) {
        result = errno == EADDRNOTAVAIL ? LISTENING_IMPOSSIBLE : LISTENING_UNKNOWN;
    }
    close(fd);
    return result;
}

static void raise_listening(struct check_address *a, enum check_listening listening)
{
    if (listening > a->listening) {
        a->listening = listening;
    }
}

static struct check_address examine_line(const struct quorum_server *server)
{
    struct check_address result = { .listening = LISTENING_IMPOSSIBLE };
    for (size_t i = 0; i < server->address_count; i++) {
        struct addrinfo *found;
        if (host_look_up(server->addresses[i].host, 0, 0, &found) != 0) {
            raise_listening(&result, LISTENING_UNKNOWN);
            continue;
        }
        for (const struct addrinfo *at = found; at; at = at->ai_next) {
            raise_listening(&result, try_to_bind(at));
            result.is_wildcard = result.is_wildcard || is_wildcard(at->ai_addr);
            result.is_loopback = result.is_loopback || is_loopback(at->ai_addr);
        }
        freeaddrinfo(found);
    }
    return result;
}

/* A member records the epoch 0 when it first starts, and a higher epoch when it first leads or
 * accepts a leader. */
static bool awaits_first_leader(const char *data_dir)
{
    char *dir = fs_join(data_dir, "version-2");
    int64_t epoch = -1;
    int err = epochs_read_accepted(&fsops_posix, dir, &epoch);
    free(dir);
    return err == 0 && epoch == 0;
}

static bool is_numeric(const char *host)
{
    struct addrinfo *found;
    if (host_look_up(host, 0, AI_NUMERICHOST, &found) != 0) {
        return false;
    }
    freeaddrinfo(found);
    return true;
}

static void examine_own_address(struct check_facts *facts)
{
    const struct quorum_config *members = facts->cfg->members;
    struct check_address *a = &facts->address;
    *a = examine_line(facts->self);
    for (size_t i = 0; i < facts->self->address_count; i++) {
        a->is_numeric = a->is_numeric || is_numeric(facts->self->addresses[i].host);
    }
    if (a->listening != LISTENING_IMPOSSIBLE || facts->cfg->quorum_listens_on_all) {
        return;
    }
    for (size_t i = 0; i < members->server_count && !a->local_member; i++) {
        const struct check_address other = examine_line(&members->servers[i]);
        if (other.listening == LISTENING_POSSIBLE && !other.is_loopback && !other.is_wildcard) {
            a->local_member = &members->servers[i];
        }
    }
}

static bool is_quorum_on_loopback(const struct quorum_config *members)
{
    for (size_t i = 0; i < members->server_count; i++) {
        for (size_t j = 0; j < members->servers[i].address_count; j++) {
            if (is_public(members->servers[i].addresses[j].host)) {
                return false;
            }
        }
    }
    return true;
}

static void examine_ports(struct check_facts *facts)
{
    const struct config *cfg = facts->cfg;
    facts->plain_port = membership_client_address(cfg, CLIENT_ENTRANCE_PLAIN);
    facts->has_tls_port = membership_client_address(cfg, CLIENT_ENTRANCE_SECURE).port >= 0;
    facts->is_plain_port_public = facts->plain_port.port >= 0 && is_public(facts->plain_port.host);
    facts->is_admin_port_public = cfg->admin_enabled && is_public(cfg->admin_address);
    facts->is_quorum_on_loopback = facts->self && is_quorum_on_loopback(cfg->members);
}

/* ---- certificates ---------------------------------------------------------------------------- */

static bool is_pinned(SSL_CTX *ctx, X509 *certificate)
{
    bool is = X509_self_signed(certificate, 0) == 1;
    STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(ctx));
    for (int i = 0; i < sk_X509_num(trusted); i++) {
        is = is || X509_cmp(sk_X509_value(trusted, i), certificate) == 0;
    }
    sk_X509_pop_free(trusted, X509_free);
    return is;
}

/* Returns true if the name is the host of a member that has the same election port as self. */
static bool is_host_with_same_port(const GENERAL_NAME *name, const struct quorum_config *members,
                                   const struct quorum_server *self)
{
    if (name->type != GEN_DNS) {
        return false;
    }
    const char *text = (const char *)ASN1_STRING_get0_data(name->d.dNSName);
    size_t len = (size_t)ASN1_STRING_length(name->d.dNSName);
    for (size_t i = 0; i < members->server_count; i++) {
        const struct quorum_address *at = &members->servers[i].addresses[0];
        if (at->election_port == self->addresses[0].election_port && strlen(at->host) == len &&
            strncasecmp(at->host, text, len) == 0) {
            return true;
        }
    }
    return false;
}

static bool names_only_members(X509 *certificate, const struct quorum_config *members,
                               const struct quorum_server *self)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    bool is_match = sk_GENERAL_NAME_num(names) > 0;
    for (int i = 0; is_match && i < sk_GENERAL_NAME_num(names); i++) {
        is_match = is_host_with_same_port(sk_GENERAL_NAME_value(names, i), members, self);
    }
    GENERAL_NAMES_free(names);
    return is_match;
}

static bool has_stream(const struct tls_store_options *store)
{
    return is_stream(store->location) || is_stream(store->password_path) ||
           is_stream(store->key_location);
}

/* Describes the certificate in a key store, and compares its names with the members unless self is
 * NULL. Errors are ignored, because check_config_load has already loaded the same files. */
static struct check_certificate examine_certificate(const struct tls_options *options,
                                                    const struct quorum_config *members,
                                                    const struct quorum_server *self)
{
    struct check_certificate result = { 0 };
    if (has_stream(&options->key_store) || has_stream(&options->trust_store)) {
        return result;
    }
    char *error = NULL;
    struct tls_context *context = tls_context_load(options, &error);
    X509 *certificate = context ? SSL_CTX_get0_certificate(context->ctx) : NULL;
    if (certificate) {
        result.path = options->key_store.location;
        result.validity = context->validity;
        result.is_pinned = is_pinned(context->ctx, certificate);
        for (size_t i = 0; self && i < self->address_count; i++) {
            result.names_self |= certificate_names_host(certificate, self->addresses[i].host);
        }
        result.names_only_others =
            self && !result.names_self && names_only_members(certificate, members, self);
    }
    tls_context_unref(context);
    free(error);
    return result;
}

static void examine_certificates(struct check_facts *facts)
{
    const struct config *cfg = facts->cfg;
    struct check_certificate *found = facts->certificates;
    if (facts->self && config_has_quorum_tls(cfg)) {
        found[CERTIFICATE_QUORUM] =
            examine_certificate(&cfg->quorum_tls, cfg->members, facts->self);
    } else if (config_has_admin_tls(cfg)) {
        const struct tls_options admin = config_admin_tls(cfg);
        found[CERTIFICATE_QUORUM] = examine_certificate(&admin, NULL, NULL);
    }
    if (membership_has_client_tls(cfg)) {
        found[CERTIFICATE_CLIENT] = examine_certificate(&cfg->client_tls, NULL, NULL);
    }
    if (config_has_metrics_tls(cfg)) {
        const struct tls_options metrics = config_metrics_tls(cfg);
        found[CERTIFICATE_METRICS] = examine_certificate(&metrics, NULL, NULL);
    }
}

/* ---- files ----------------------------------------------------------------------------------- */

static void examine_files(struct check_directory *d, const char *dir, enum version_kind kind)
{
    struct version_list list;
    int err = version_list_read(&fsops_posix, dir, kind, &list);
    if (err != 0) {
        d->error = err == -ENOENT ? d->error : -err;
        return;
    }
    for (size_t i = 0; i < list.count && !d->is_readable; i++) {
        char *file = fs_join(dir, list.files[i].name);
        d->is_readable = public_file_is_readable(file);
        free(file);
    }
    version_list_fini(&list);
}

static struct check_directory examine_directory(const char *key, const char *path)
{
    struct check_directory d = { .key = key, .path = path };
    char *dir = fs_join(path, "version-2");
    examine_files(&d, dir, VERSION_SNAPSHOT);
    examine_files(&d, dir, VERSION_LOG);
    char *nearest = dir;
    while (!(d.resolved = realpath(nearest, NULL)) && errno == ENOENT && nearest[1] != '\0') {
        nearest = dirname(nearest);
    }
    struct statfs fs;
    if (d.resolved && statfs(d.resolved, &fs) == 0) {
        d.is_on_overlay = (uint32_t)fs.f_type == OVERLAYFS_SUPER_MAGIC;
    } else {
        d.error = errno;
    }
    free(dir);
    return d;
}

/* Adds the file to facts->readable_secrets if every local user can read it. path may be NULL. */
static void examine_secret(struct check_facts *facts, const char *path)
{
    if (!path || !public_file_is_readable(path)) {
        return;
    }
    for (size_t i = 0; i < facts->readable_secret_count; i++) {
        if (strcmp(facts->readable_secrets[i], path) == 0) {
            return;
        }
    }
    zk_assert(facts->readable_secret_count < CHECK_SECRETS_MAX);
    facts->readable_secrets[facts->readable_secret_count++] = xstrdup(path);
}

/* Examines the keytab that a section of the JAAS file names. Returns true if the section exists. */
static bool examine_section(struct check_facts *facts, const char *name)
{
    struct jaas_file file;
    char *error = NULL;
    bool exists = name && jaas_file_read(facts->cfg->jaas_file, name, &file, &error) == 1;
    if (exists) {
        examine_secret(facts, jaas_get(&file.section, "keyTab"));
        jaas_file_fini(&file);
    }
    free(error);
    return exists;
}

static void examine_secrets(struct check_facts *facts)
{
    const struct config *cfg = facts->cfg;
    const struct tls_store_options *stores[] = { &cfg->client_tls.key_store,
                                                 &cfg->quorum_tls.key_store,
                                                 &cfg->metrics_tls.key_store };
    bool has_password = cfg->sasl_super_password || cfg->super_digest;
    for (size_t i = 0; i < sizeof(stores) / sizeof(stores[0]); i++) {
        examine_secret(facts, stores[i]->location);
        examine_secret(facts, stores[i]->password_path);
        has_password = has_password || stores[i]->password;
    }
    if (has_password) {
        examine_secret(facts, cfg->path);
    }
    if (cfg->jaas_file && !is_stream(cfg->jaas_file)) {
        examine_secret(facts, cfg->jaas_file);
        facts->has_sasl_users = examine_section(facts, cfg->jaas_section);
        examine_section(facts, cfg->quorum_server_section);
        examine_section(facts, cfg->quorum_learner_section);
    }
}

/* ---- the tree -------------------------------------------------------------------------------- */

static bool names_login(struct vec acl)
{
    struct wire w;
    wire_init_vec(&w, acl);
    for (int32_t i = 0; i < acl.count; i++) {
        struct acl entry;
        acl_decode(&w, &entry);
        if (slice_eq_str(entry.scheme, "digest") || slice_eq_str(entry.scheme, "sasl")) {
            return true;
        }
    }
    return false;
}

static void examine_acls(struct check_facts *facts, const struct data_tree *tree)
{
    for (size_t i = 0; i < CHECK_TOP_ZNODES; i++) {
        const struct znode *n = data_tree_find(tree, slice_of_str(check_top_znodes[i]));
        facts->is_open[i] = n && acl_permits((struct acl_rules){ 0 }, data_tree_acl(tree, n),
                                             PERM_ALL & ~PERM_READ, (struct vec){ 0 });
    }
    list_for_each (at, &tree->acls.all) {
        facts->has_login_acl |= names_login(list_entry(at, struct acl_entry, all)->list->acl);
    }
}

/* Returns the size of a file without its holes. The unused end of a log is a hole. */
static int64_t count_stored_bytes(const char *dir, const struct version_file *file)
{
    char *path = fs_join(dir, file->name);
    struct stat st;
    int64_t bytes = stat(path, &st) == 0 ? (int64_t)st.st_blocks * S_BLKSIZE : 0;
    free(path);
    return bytes;
}

/* Returns true if the newest snapshot and the logs that continue it may hold a large tree. */
static bool may_have_large_tree(const struct replay *r)
{
    const struct replay_files *files = &r->options.files;
    const struct version_file *snapshot = &r->snapshots.files[r->snapshots.count - 1];
    struct version_list logs;
    if (snapshot->packing != PACKING_NONE ||
        version_list_read(&fsops_posix, files->log_dir, VERSION_LOG, &logs) != 0) {
        return true;
    }
    int64_t bytes = count_stored_bytes(files->snapshot_dir, snapshot);
    for (size_t i = 0; i < logs.count; i++) {
        if (i + 1 == logs.count || logs.files[i + 1].zxid > snapshot->zxid) {
            bytes += count_stored_bytes(files->log_dir, &logs.files[i]);
        }
    }
    version_list_fini(&logs);
    return bytes > HINT_DATA_BYTES_MAX;
}

static void examine_tree(struct check_facts *facts)
{
    const struct config *cfg = facts->cfg;
    const struct replay_options options = {
        .fs = &fsops_posix,
        .files = { .snapshot_dir = fs_join(cfg->data_dir, "version-2"),
                   .log_dir = fs_join(cfg->log_dir, "version-2"),
                   .frame_bytes_max = (size_t)cfg->jute_maxbuffer,
                   .ignores_digests = !cfg->digest_enabled },
        .tree = { .hash_seed = (uint64_t)clock_now_us() },
        .now_ms = clock_wall_ms(),
    };
    struct replay r;
    struct past_tree past;
    int err = replay_init(&r, &options);
    if (err == -ENOENT) {
        facts->tree_error = xstrdup("the server has no data yet");
    } else if (err == 0 && facts->level == FINDINGS_HINT && may_have_large_tree(&r)) {
        facts->tree_error = xstrdup("the tree may be large");
    } else if (err != 0 || past_tree_load(&r, (struct point){ POINT_NONE, 0 }, "/", &past) != 0) {
        facts->tree_error = xstrdup(r.error);
    } else {
        examine_acls(facts, r.tree);
    }
    replay_fini(&r);
    free(options.files.snapshot_dir);
    free(options.files.log_dir);
}

/* ---- init and fini --------------------------------------------------------------------------- */

void check_facts_init(struct check_facts *facts, const struct config *cfg,
                      const struct quorum_server *self, enum findings_level level)
{
    *facts = (struct check_facts){
        .cfg = cfg, .self = self, .level = level, .now_s = clock_wall_ms() / 1000
    };
    if (cfg->members->server_count <= 1) {
        find_mistyped_members(facts);
    } else if (self) {
        examine_own_address(facts);
        facts->awaits_first_leader = awaits_first_leader(cfg->data_dir);
    }
    examine_certificates(facts);
    if (level == FINDINGS_PLAIN) {
        return;
    }
    facts->directories[0] = examine_directory("dataDir", cfg->data_dir);
    if (strcmp(cfg->log_dir, cfg->data_dir) != 0) {
        facts->directories[1] = examine_directory("dataLogDir", cfg->log_dir);
    }
    examine_secrets(facts);
    examine_ports(facts);
    examine_tree(facts);
}

void check_facts_fini(struct check_facts *facts)
{
    for (size_t i = 0; i < facts->readable_secret_count; i++) {
        free(facts->readable_secrets[i]);
    }
    free(facts->directories[0].resolved);
    free(facts->directories[1].resolved);
    free(facts->mistyped_voter);
    free(facts->tree_error);
}
