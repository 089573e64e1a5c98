/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as zoo.cfg: either an error, or a configuration that prints and reads back as the
 * same, and that works in the code that uses it without files or sockets. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/security/secure_memory.h"
#include "server/admin/fourletter.h"
#include "server/config/config.h"
#include "server/config/config_http.h"
#include "server/config/config_keys.h"
#include "server/core/ensemble.h"
#include "server/net/election_conn.h"
#include "server/net/principal_name.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static char *print(const struct config *cfg)
{
    struct buf out = BUF_EMPTY;
    config_print(cfg, &out);
    return buf_take_str(&out);
}

/* They are not printed, so they must not count. */
static void forget_secrets(struct config *cfg)
{
    for (size_t i = 0; i < config_key_count; i++) {
        if (config_keys[i].kind == CONFIG_SECRET) {
            char **field = (char **)((char *)cfg + config_keys[i].offset);
            secure_memory_free_text(*field);
            *field = NULL;
        }
    }
}

static void use(const struct config *cfg)
{
    const struct server_view view = { .is_serving = true, .mode = "standalone" };
    const struct principal_rules rules = { cfg->short_names, cfg->principals_without_host,
                                           cfg->principals_without_realm };
    struct buf out = BUF_EMPTY;
    fourletter_answer((const uint8_t *)"ruok", cfg, &view, NULL, &out);
    principal_name_put("bob/host@REALM", "REALM", rules, &out);
    zk_assert(!config_has_admin_tls(cfg) || config_admin_tls(cfg).key_store.location);
    zk_assert(!config_has_metrics_tls(cfg) || config_metrics_tls(cfg).key_store.location);
    for (size_t i = 0; i < cfg->members->server_count; i++) {
        const struct quorum_server *self = &cfg->members->servers[i];
        struct ensemble ensemble;
        ensemble_init(&ensemble, self->sid, cfg->members, NULL);
        ensemble_fini(&ensemble);
        election_handshake_encode(&out, self);
    }
    buf_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct config_report report = { 0 };
    struct config *cfg = config_parse((const char *)data, len, "fuzz", CONFIG_SCOPE_ALL, &report);
    zk_assert((cfg == NULL) == (report.error_count > 0));
    config_report_fini(&report);
    if (cfg) {
        use(cfg);
        forget_secrets(cfg);
        char *first = print(cfg);
        struct config *again =
            config_parse(first, strlen(first), "again", CONFIG_SCOPE_ALL, &report);
        zk_assert(again != NULL);
        char *second = print(again);
        zk_assert(strcmp(first, second) == 0);
        free(first);
        free(second);
        config_free(again);
        config_report_fini(&report);
        config_free(cfg);
    }
    return 0;
}
