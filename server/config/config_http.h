/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_CONFIG_CONFIG_HTTP_H
#define SERVER_CONFIG_CONFIG_HTTP_H

/* Interprets the settings of the server's HTTP ports, which are the AdminServer port and the
 * metrics port. The module does no I/O. */
#include "server/config/config.h"

/* Returns true if the admin port accepts TLS, either exclusively or in addition to plain HTTP. */
bool config_has_admin_tls(const struct config *cfg);
/* Returns the TLS options of the admin port. Like Apache's AdminServer, the port uses the
 * certificates of the quorum connections. The strings in the result belong to cfg. */
struct tls_options config_admin_tls(const struct config *cfg);

/* Returns true if the Prometheus metrics provider is configured, which has its own port. */
bool config_has_metrics_port(const struct config *cfg);
/* Returns true if the Prometheus metrics are served over TLS, with or without a plain HTTP port. */
bool config_has_metrics_tls(const struct config *cfg);
/* Returns the TLS options of the metrics port. The strings in the result belong to cfg. */
struct tls_options config_metrics_tls(const struct config *cfg);

/* Checks the settings of the HTTP ports, and returns NULL if they can work. Otherwise sets *key to
 * the key that is at fault, and returns a static message to be printed after that key. */
const char *config_http_mistake(const struct config *cfg, const char **key);

#endif
