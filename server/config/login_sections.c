/* SPDX-License-Identifier: Apache-2.0 */
#include "server/config/login_sections.h"

#include <errno.h>
#include <string.h>

#include "common/log.h"

/* Returns name, or the empty string if name is NULL because its key was set to an empty value. */
static const char *or_nothing(const char *name)
{
    return name ? name : "";
}

/* Returns true if clients must log in with SASL. */
static bool is_required(const struct config *cfg)
{
    const char *at = cfg->auth_is_enforced ? or_nothing(cfg->enforced_schemes) : "";
    bool is = cfg->sasl_is_required;
    for (; *at; at += strspn(at, ", ")) {
        size_t len = strcspn(at, ", ");
        is = is || (len == 4 && memcmp(at, "sasl", len) == 0);
        at += len;
    }
    return is;
}

static int open_clients(const struct config *cfg, struct sasl_identity *out)
{
    const struct sasl_identity_options options = {
        .path = cfg->jaas_file,
        .section = or_nothing(cfg->jaas_section),
        .service = "zookeeper",
        .domain = "zk-sasl-md5",
        .names = { cfg->short_names, cfg->principals_without_host, cfg->principals_without_realm },
        .super_password = cfg->sasl_super_password,
        .data_dir = cfg->data_dir,
    };
    int status = sasl_identity_open(&options, out);
    if (status == 0 && is_required(cfg)) {
        log_error(
            "sasl",
            "%s has no section %s, which is needed because clients must authenticate with SASL",
            options.path, options.section);
        return -EINVAL;
    }
    return status < 0 ? status : 0;
}

/* Loads a JAAS section for authentication between members. A missing section is an error, because
 * the server would otherwise wait in vain for the other members. */
static int open_member(const struct config *cfg, const char *section, const char *peer_principal,
                       struct sasl_identity *out)
{
    const struct sasl_identity_options options = {
        .path = cfg->jaas_file,
        .section = section,
        .service = "zookeeper-quorum",
        .domain = "zk-quorum-sasl-md5",
        .peer_principal = peer_principal,
        .data_dir = cfg->data_dir,
    };
    int status = sasl_identity_open(&options, out);
    if (status == 0) {
        log_error("sasl", "%s has no section %s, which quorum.auth.enableSasl needs", options.path,
                  section);
        return -EINVAL;
    }
    return status < 0 ? status : 0;
}

int login_sections_open(const struct config *cfg, bool is_alone, struct login_sections *out)
{
    struct login_sections s = { 0 };
    bool has_members = cfg->quorum_sasl && !is_alone;
    int err = cfg->jaas_file ? open_clients(cfg, &s.clients) : 0;
    if (err == 0 && has_members) {
        err = open_member(cfg, or_nothing(cfg->quorum_server_section), NULL, &s.members);
    }
    if (err == 0 && has_members && cfg->quorum_sasl_learner) {
        err = open_member(cfg, or_nothing(cfg->quorum_learner_section),
                          or_nothing(cfg->quorum_principal), &s.self);
    }
    if (err < 0) {
        login_sections_close(&s);
        return err;
    }
    *out = s;
    return 0;
}

void login_sections_close(struct login_sections *s)
{
    sasl_identity_close(&s->clients);
    sasl_identity_close(&s->members);
    sasl_identity_close(&s->self);
}
