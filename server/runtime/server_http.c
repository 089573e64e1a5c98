/* SPDX-License-Identifier: Apache-2.0 */
/* The ports that speak HTTP, in plain, or by TLS with a tls_terminator before them. */
#include "server/runtime/server_parts.h"

#include <errno.h>
#include <string.h>

#include "common/security/certificate.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "server/admin/admin_pages.h"
#include "server/config/config_http.h"

/* What comes with a command. */
enum { COMMAND_BYTES_MAX = 4096 };

/* A port as the configuration has it. */
struct wanted_port {
    const char *name; /* static */
    const char *host;
    int port;
    enum channel_mode mode;
    struct tls_options tls; /* this and the next for all modes but PLAIN */
    bool reloads;
    bool (*greet)(struct http_request *r); /* may be NULL */
    bool (*pages)(struct http_request *r);
};

/* On the thread of the port's front. */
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

static int open_http(struct server *s, const struct wanted_port *w, struct http_port **out)
{
    const struct http_port_options options = {
        .host = w->host,
        .port = w->mode == CHANNEL_PLAIN ? w->port : -1,
        .idle_timeout_ms = s->cfg->admin_idle_timeout_ms,
        .questions = &s->admin.questions,
        .upload_bytes_max = COMMAND_BYTES_MAX,
        .greet = w->greet,
        .begin = w->pages,
        .arg = (void *)s->cfg,
    };
    return http_port_open(&options, out);
}

static int open_front(const struct wanted_port *w, struct http_entrance *e)
{
    const struct tls_terminator_options options = {
        .name = w->name,
        .host = w->host ? w->host : "0.0.0.0",
        .port = w->port,
        .mode = w->mode,
        .tls = &w->tls,
        .reloads = w->reloads,
        .connections_max = HTTP_CONNECTIONS_MAX,
        .take = serve_client,
        .arg = e->http,
    };
    return tls_terminator_open(&options, &e->front);
}

static void close_entrance(struct http_entrance *e)
{
    tls_terminator_close(e->front);
    http_port_close(e->http);
    *e = (struct http_entrance){ NULL, NULL };
}

/* Whoever wants to look at a server that works should not keep it from working, unless he has asked for a guard. 0, or
 * -EINVAL after an ERROR line. */
static int open_entrance(struct server *s, const struct wanted_port *w, struct http_entrance *e)
{
    int err = open_http(s, w, &e->http);
    if (err == 0 && w->mode != CHANNEL_PLAIN) {
        err = open_front(w, e);
    }
    if (err == 0) {
        return 0;
    }
    close_entrance(e);
    if (err == -EKEYREJECTED) {
        return -EINVAL;
    }
    log_warn("admin", "no %s: cannot listen on %s port %d: %s", w->name,
             w->host ? w->host : "all addresses,", w->port, strerror(-err));
    return 0;
}

static int open_admin(struct server *s)
{
    const struct config *cfg = s->cfg;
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
    return cfg->admin_enabled ? open_entrance(s, &wanted, &s->admin.http[HTTP_ADMIN]) : 0;
}

/* One number for both is one port for both. */
static int open_metrics(struct server *s)
{
    const struct config *cfg = s->cfg;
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
        open_entrance(s, &wanted, &s->admin.http[HTTP_METRICS]);
    }
    wanted.port = cfg->metrics_https_port;
    wanted.mode = is_shared ? CHANNEL_EITHER : CHANNEL_TLS;
    return config_has_metrics_tls(cfg)
               ? open_entrance(s, &wanted, &s->admin.http[HTTP_METRICS_BY_TLS])
               : 0;
}

int server_http_start(struct server *s)
{
    int err = open_admin(s);
    return err < 0 ? err : open_metrics(s);
}

void server_http_stop(struct server *s)
{
    for (size_t i = 0; i < HTTP_ENTRANCES; i++) {
        close_entrance(&s->admin.http[i]);
    }
}
