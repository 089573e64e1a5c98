/* SPDX-License-Identifier: Apache-2.0 */
#include "server/net/members.h"

#include "common/security/certificate.h"

static bool names_member(X509 *certificate, const struct quorum_server *m)
{
    for (size_t i = 0; i < m->address_count; i++) {
        if (certificate_names_host(certificate, m->addresses[i].host)) {
            return true;
        }
    }
    return false;
}

bool members_admit(const struct members *members, const struct quorum_server *m, const struct channel *ch)
{
    if (!ch->tls || !members->accept.source->options->verifies_hostname) {
        return true;
    }
    X509 *certificate = channel_certificate(ch);
    if (!certificate) {
        /* Only ssl.quorum.clientAuth lets it come so far. */
        return members->accept.source->options->client_auth != TLS_CLIENT_AUTH_NEED;
    }
    if (m) {
        return names_member(certificate, m);
    }
    for (size_t i = 0; i < members->config->server_count; i++) {
        if (names_member(certificate, &members->config->servers[i])) {
            return true;
        }
    }
    return false;
}
