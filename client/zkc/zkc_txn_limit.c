/* SPDX-License-Identifier: Apache-2.0 */
#include "client/zkc/zkc_txn_limit.h"

#include <string.h>

#include "common/log.h"
#include "client/base/txn_size.h"
#include "client/libzookeeper/transport.h"
#include "client/zkc/zkc_call.h"
#include "client/zkc/zkc_discovery.h"

enum {
    DEFAULT_MAXBUFFER_BYTES = 1048575,
    LOGIN_HASH_BYTES = 29, /* the length of a colon plus a SHA-1 hash in Base64 */
};

/* ---- identities ------------------------------------------------------------------------------ */

/* Returns true if `id` equals the Kerberos principal (user/host@REALM), or equals the principal
 * with its host, its realm or both removed. */
static bool is_form_of(const char *id, const char *principal)
{
    size_t len = strcspn(id, "@");
    const char *realm = principal + strcspn(principal, "@");
    return len > 0 && strncmp(id, principal, len) == 0 && strchr("/@", principal[len]) &&
           (!id[len] || strcmp(id + len, realm) == 0);
}

void zkc_txn_limit_note_acl(struct zkc *z, const struct ACL_vector *acl)
{
    struct zkc_txn_limit *l = &z->txn_limit;
    for (int i = 0; i < acl->count; i++) {
        const struct Id *id = &acl->data[i].id;
        bool is_sasl = strcmp(id->scheme, "sasl") == 0;
        if (!is_sasl && strcmp(id->scheme, "x509") != 0) {
            continue;
        }
        struct identity identity;
        transport_get_identity(&z->options->security, &identity);
        size_t len = strlen(id->id);
        pthread_mutex_lock(&z->lock);
        if (!is_sasl) {
            l->has_seen_subject = l->has_seen_subject || strcmp(id->id, identity.subject) == 0;
        } else if (is_form_of(id->id, identity.name) &&
                   (l->principal_len == 0 || len < l->principal_len)) {
            l->principal_len = len;
        }
        pthread_mutex_unlock(&z->lock);
    }
}

/* Returns true if the credentials at `index` have the scheme "digest" and are not a duplicate of an
 * earlier entry in the list. */
static bool is_new_digest_login(const struct auth_list *auths, size_t index)
{
    const struct auth *auth = &auths->entry[index];
    for (size_t i = 0; i < index; i++) {
        if (strcmp(auths->entry[i].scheme, auth->scheme) == 0 &&
            strcmp(auths->entry[i].credentials, auth->credentials) == 0) {
            return false;
        }
    }
    return strcmp(auth->scheme, "digest") == 0;
}

/* Returns the shortest length that the SASL user name can have when the server writes it into an
 * ACL. The server may strip the host and the realm from a Kerberos principal. */
static size_t least_name_len_locked(const struct zkc *z, const char *name)
{
    if (!z->options->security.has_kerberos ||
        !zkc_features_lack(&z->trial.features, ZKC_FEATURE_WHO_AM_I)) {
        return strlen(name);
    }
    return z->txn_limit.principal_len > 0 ? z->txn_limit.principal_len : strcspn(name, "/@");
}

/* The range of the jute.maxbuffer that a write requires. The client cannot always know which of its
 * identities the server will write into the ACL, or in which form. `least` assumes the shortest
 * possible ACL, and `most` assumes the longest. */
struct need {
    size_t least;
    size_t most;
};

static struct need find_need_locked(const struct zkc *z, const struct zkc_call *call)
{
    if (call->txn_size.auth_entries == 0) {
        return (struct need){ 0, 0 };
    }
    const struct security *s = &z->options->security;
    size_t least = 0;
    for (size_t i = 0; i < s->auths.count; i++) {
        if (is_new_digest_login(&s->auths, i)) {
            size_t user_len = strcspn(s->auths.entry[i].credentials, ":");
            least += txn_size_of_entry("digest", user_len + LOGIN_HASH_BYTES);
        }
    }
    size_t most = least;
    struct identity identity;
    transport_get_identity(s, &identity);
    if (identity.has_login) {
        size_t len = least_name_len_locked(z, identity.name);
        least += txn_size_of_entry("sasl", len);
        most += txn_size_of_entry("sasl", z->txn_limit.principal_len ? len : strlen(identity.name));
    }
    /* ZooKeeper 3.4 has no TLS, so it never adds the client certificate's subject to an ACL. If the
     * client uses TLS with such a server, the TLS connection ends at a proxy. */
    bool is_3_4 = z->trial.is_3_4;
    if (identity.subject[0] && !is_3_4) {
        size_t bytes = txn_size_of_entry("x509", strlen(identity.subject));
        /* The certificate's subject certainly counts if it has appeared in an ACL. It also counts
         * if it is the session's only identity, because a server refuses the ACL scheme "auth" from
         * a session without any identity. */
        least += z->txn_limit.has_seen_subject || least == 0 ? bytes : 0;
        most += bytes;
    }
    return (struct need){ txn_size_needed_maxbuffer(call->txn_size, least, is_3_4),
                          txn_size_needed_maxbuffer(call->txn_size, most, is_3_4) };
}

/* ---- the decision ---------------------------------------------------------------------------- */

static bool has_answer_locked(const struct zkc *z)
{
    return !z->txn_limit.is_asking && z->txn_limit.connection == z->connections;
}

static bool surely_fits_locked(const struct zkc *z, size_t need)
{
    const struct zkc_txn_limit *l = &z->txn_limit;
    return need <= (size_t)z->options->max_data ||
           (has_answer_locked(z) && l->answer == ZKC_LENGTH_ACCEPTED && need <= l->length);
}

bool zkc_txn_limit_is_known_locked(const struct zkc *z, const struct zkc_call *call)
{
    size_t need = find_need_locked(z, call).least;
    const struct zkc_txn_limit *l = &z->txn_limit;
    bool is_beyond_rejected = l->answer == ZKC_LENGTH_REJECTED && l->length > 0 && need > l->length;
    return surely_fits_locked(z, need) ||
           (has_answer_locked(z) && (need == l->length || is_beyond_rejected));
}

static const char *path_of(const struct zkc_call *call)
{
    return call->steps ? call->steps->copies[0].path : call->path;
}

bool zkc_txn_limit_admit_locked(struct zkc *z, const struct zkc_call *call)
{
    struct zkc_txn_limit *l = &z->txn_limit;
    struct need need = find_need_locked(z, call);
    bool may_not_fit = !surely_fits_locked(z, need.least);
    bool is_rejected = may_not_fit && l->answer == ZKC_LENGTH_REJECTED;
    /* Discard the result of the probe, so that the next oversized write probes the server's limit
     * again. */
    if (may_not_fit) {
        l->length = 0;
    }
    if (is_rejected) {
        log_warn(
            "zkc",
            "a write of path=%s is refused: with the mount's identities in place of the ACL "
            "scheme auth, the server needs jute.maxbuffer=%zu to read it back, and it has less; "
            "name the identities in acl=, or raise jute.maxbuffer",
            path_of(call), need.least);
        return false;
    }
    if (need.most > DEFAULT_MAXBUFFER_BYTES && !surely_fits_locked(z, need.most) &&
        !l->has_warned) {
        l->has_warned = true;
        log_warn("zkc",
                 "a write of path=%s may need jute.maxbuffer=%zu with the mount's identities in "
                 "place of the ACL scheme auth; with less, Apache's server cannot restart",
                 path_of(call), need.most);
    }
    return true;
}

/* ---- the probe ------------------------------------------------------------------------------- */

void zkc_txn_limit_take_answer(struct zkc *z)
{
    struct zkc_txn_limit *l = &z->txn_limit;
    enum zkc_length_answer answer;
    if (l->is_asking && zkc_discovery_take_length(z->dial.discovery, &answer)) {
        pthread_mutex_lock(&z->lock);
        l->answer = answer;
        l->is_asking = false;
        pthread_mutex_unlock(&z->lock);
    }
}

void zkc_txn_limit_ask(struct zkc *z)
{
    struct zkc_txn_limit *l = &z->txn_limit;
    size_t length = 0;
    pthread_mutex_lock(&z->lock);
    if (z->connected && !l->is_asking && !list_is_empty(&z->parked)) {
        const struct zkc_call *call = list_entry(z->parked.next, struct zkc_call, link);
        if (zkc_trial_allows_locked(z, call) && !zkc_txn_limit_is_known_locked(z, call)) {
            l->length = length = find_need_locked(z, call).least;
            l->connection = z->connections;
            l->is_asking = true;
        }
    }
    pthread_mutex_unlock(&z->lock);
    if (length > 0 && !zkc_dial_probe_length(z, length)) {
        pthread_mutex_lock(&z->lock);
        l->answer = ZKC_LENGTH_UNKNOWN;
        l->is_asking = false;
        zkc_io_wake_locked(z);
        pthread_mutex_unlock(&z->lock);
    }
}
