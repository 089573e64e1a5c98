/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the AdminServer and metrics ports. An HTTPS port has a TLS terminator in front of the HTTP
 * server. */
#include "server/runtime/admin/admin_internal.h"

#include <errno.h>
#include <string.h>

#include "common/security/certificate.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "server/admin/admin_pages.h"
#include "server/config/config_http.h"

/* The default size limit for the body of an HTTP request. */
enum { COMMAND_BYTES_MAX = 4096 };

/* The configured settings of one HTTP port. */
struct wanted_port {
    const char *name; /* a static string that names the port in log messages */
    const char *host;
    int port;
    enum channel_mode mode;
    /* The fields `tls` and `reloads` are ignored if mode is CHANNEL_PLAIN. */
    struct tls_options tls;
    bool reloads;
    bool (*greet)(struct http_request *r); /* may be NULL */
    bool (*pages)(struct http_request *r);
};

/* Passes a client's connection, and the subject of its certificate if it has one, to the HTTP
 * server. Runs on the thread of the port's TLS terminator. */
static void serve_client(void *arg, int fd, const struct sockaddr_storage *client,
                         const X509 *certificate)
{
    struct buf subject = BUF_EMPTY;
    if (certificate) {
        certificate_put_subject(certificate, &subject);
    }
    http_port_adopt(arg, fd, client,
                    certificate ? xstrndup((const char *)buf_head(&subject), buf_readable(&subject))
                                : NULL);
    buf_fini(&subject);
}

static int open_http(struct admin *admin, const struct wanted_port *w, struct http_port **out)
{
    const struct http_port_options options = {
        .host = w->host,
        .port = w->mode == CHANNEL_PLAIN ? w->port : -1,
        .idle_timeout_ms = admin->rt->cfg->admin_idle_timeout_ms,
        .questions = &admin->questions,
        .upload_bytes_max = COMMAND_BYTES_MAX,
        .greet = w->greet,
        .begin = w->pages,
        .arg = (void *)admin->rt->cfg,
    };
    return http_port_open(&options, out);
}

static int open_tls(const struct wanted_port *w, struct http_listener *e)
{
    const struct tls_terminator_options options = {
        .name = w->name,
        .host = w->host ? w->host : "0.0.0.0",
        .port = w->port,
        .mode = w->mode,
        .tls = &w->tls,
        .reloads = w->reloads,
        /* Half of them are for handshakes, since the HTTP server limits the others. */
        .connections_max = 2 * HTTP_CONNECTIONS_MAX,
        .take = serve_client,
        .arg = e->http,
    };
    return tls_terminator_open(&options, &e->tls);
}

static void close_listener(struct http_listener *e)
{
    tls_terminator_close(e->tls);
    http_port_close(e->http);
    *e = (struct http_listener){ NULL, NULL };
}

/* Opens one HTTP port. If listening fails, the function only logs a warning and returns 0, because
 * a monitoring port should not stop a working server. If the port's TLS settings are unusable, the
 * function logs an error and returns -EINVAL, because the operator has explicitly requested TLS. */
static int open_listener(struct admin *admin, const struct wanted_port *w, struct http_listener *e)
{
    int err = open_http(admin, w, &e->http);
    if (err == 0 && w->mode != CHANNEL_PLAIN) {
        err = open_tls(w, e);
    }
    if (err == 0) {
        return 0;
    }
    close_listener(e);
    if (err == -EKEYREJECTED) {
        return -EINVAL;
    }
    log_warn("admin", "%s is disabled: cannot listen on %s port %d: %s", w->name,
             w->host ? w->host : "all addresses,", w->port, strerror(-err));
    return 0;
}

static int open_admin(struct admin *admin)
{
    const struct config *cfg = admin->rt->cfg;
    const struct wanted_port wanted = {
        .name = "AdminServer",
        .host = cfg->admin_address,
        .port = cfg->admin_port,
        .mode = !config_has_admin_tls(cfg) ? CHANNEL_PLAIN
                : cfg->admin_https_only    ? CHANNEL_TLS
                                           : CHANNEL_EITHER,
        .tls = config_admin_tls(cfg),
        .reloads = cfg->quorum_cert_reload,
        .greet = admin_pages_greet,
        .pages = admin_pages_begin,
    };
    return cfg->admin_enabled ? open_listener(admin, &wanted, &admin->http[HTTP_ADMIN]) : 0;
}

/* Opens the metrics ports. If the HTTP and HTTPS port numbers are equal and not 0, a single port
 * accepts both protocols. */
static int open_metrics(struct admin *admin)
{
    const struct config *cfg = admin->rt->cfg;
    bool is_shared = cfg->metrics_port > 0 && cfg->metrics_port == cfg->metrics_https_port;
    struct wanted_port wanted = {
        .name = "metrics",
        .host = cfg->metrics_address,
        .port = cfg->metrics_port,
        .mode = CHANNEL_PLAIN,
        .tls = config_metrics_tls(cfg),
        .reloads = true,
        .pages = metrics_pages_begin,
    };
    if (!config_has_metrics_port(cfg)) {
        return 0;
    }
    if (cfg->metrics_port >= 0 && !is_shared) {
        open_listener(admin, &wanted, &admin->http[HTTP_METRICS]);
    }
    wanted.port = cfg->metrics_https_port;
    wanted.mode = is_shared ? CHANNEL_EITHER : CHANNEL_TLS;
    return config_has_metrics_tls(cfg)
               ? open_listener(admin, &wanted, &admin->http[HTTP_METRICS_BY_TLS])
               : 0;
}

int admin_http_start(struct admin *admin)
{
    int err = open_admin(admin);
    return err < 0 ? err : open_metrics(admin);
}

void admin_http_stop(struct admin *admin)
{
    for (size_t i = 0; i < HTTP_LISTENERS; i++) {
        close_listener(&admin->http[i]);
    }
}
