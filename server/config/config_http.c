/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/config_http.h"

#include <string.h>

/* The TLS handshake timeout of the metrics port. Apache's server has no setting for it. */
enum { HANDSHAKE_TIMEOUT_MS = 5000 };

/* ---- the admin port -------------------------------------------------------------------------- */

bool config_has_admin_tls(const struct config *cfg)
{
    return cfg->admin_enabled && (cfg->admin_https_only || cfg->admin_port_unification);
}

struct tls_options config_admin_tls(const struct config *cfg)
{
    struct tls_options o = cfg->quorum_tls;
    o.client_auth = cfg->admin_needs_client_auth ? TLS_CLIENT_AUTH_NEED : TLS_CLIENT_AUTH_NONE;
    return o;
}

static const char *admin_mistake(const struct config *cfg, const char **key)
{
    if (!cfg->admin_enabled) {
        return NULL;
    }
    *key = "admin.needClientAuth";
    if (cfg->admin_needs_client_auth && !cfg->admin_https_only) {
        return "needs admin.forceHttps=true: plain HTTP would let everybody in";
    }
    if (cfg->admin_needs_client_auth && !cfg->quorum_tls.trust_store.location) {
        return "needs ssl.quorum.trustStore.location";
    }
    *key = cfg->admin_https_only ? "admin.forceHttps" : "admin.portUnification";
    return config_has_admin_tls(cfg) && !cfg->quorum_tls.key_store.location
               ? "needs ssl.quorum.keyStore.location"
               : NULL;
}

/* ---- metrics --------------------------------------------------------------------------------- */

bool config_has_metrics_port(const struct config *cfg)
{
    static const char prometheus[] =
        "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
    return cfg->metrics_provider && strcmp(cfg->metrics_provider, prometheus) == 0;
}

bool config_has_metrics_tls(const struct config *cfg)
{
    return config_has_metrics_port(cfg) && cfg->metrics_https_port >= 0;
}

/* Without a trust store the server cannot verify client certificates, so it does not request an
 * optional certificate. */
struct tls_options config_metrics_tls(const struct config *cfg)
{
    struct tls_options o = cfg->metrics_tls;
    bool wants = cfg->metrics_wants_client_auth && o.trust_store.location;
    o.client_auth = cfg->metrics_needs_client_auth ? TLS_CLIENT_AUTH_NEED
                    : wants                        ? TLS_CLIENT_AUTH_WANT
                                                   : TLS_CLIENT_AUTH_NONE;
    o.handshake_timeout_ms = HANDSHAKE_TIMEOUT_MS;
    return o;
}

static const char *metrics_mistake(const struct config *cfg, const char **key)
{
    *key = "metricsProvider.httpPort";
    if (config_has_metrics_port(cfg) && cfg->metrics_port < 0 && cfg->metrics_https_port < 0) {
        return "is switched off, and so is metricsProvider.httpsPort";
    }
    *key = "metricsProvider.httpsPort";
    if (!config_has_metrics_tls(cfg)) {
        return NULL;
    }
    if (!cfg->metrics_tls.key_store.location) {
        return "needs metricsProvider.ssl.keyStore.location";
    }
    return cfg->metrics_needs_client_auth && !cfg->metrics_tls.trust_store.location
               ? "needs metricsProvider.ssl.trustStore.location, or "
                 "metricsProvider.ssl.need.client.auth=false"
               : NULL;
}

const char *config_http_mistake(const struct config *cfg, const char **key)
{
    const char *mistake = admin_mistake(cfg, key);
    return mistake ? mistake : metrics_mistake(cfg, key);
}
