/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as a JAAS file. What is found stands in the text, and an error has a line.
 * The file then sets up the logins of a client, a server and a quorum member. */
#include <krb5.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/assert.h"
#include "common/security/jaas.h"
#include "common/log.h"
#include "common/xalloc.h"
#include "server/config/login_sections.h"
#include "client/sasl_handshake.h"
#include "client/security.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static bool is_inside(const char *at, const char *text, size_t len)
{
    return at >= text && at + strlen(at) < text + len;
}

static void parse(const uint8_t *data, size_t len)
{
    char *text = xmalloc(len + 1);
    if (len > 0) {
        memcpy(text, data, len);
    }
    text = xrealloc(text, len ? len : 1);
    struct jaas_section section = { 0 };
    char *error = NULL;
    int status = jaas_parse(text, len, "f", "Server", &section, &error);
    zk_assert((status < 0) == (error != NULL));
    zk_assert(!error || strncmp(error, "f:", 2) == 0);
    for (size_t i = 0; i < section.option_count; i++) {
        zk_assert(is_inside(section.options[i].name, text, len));
        zk_assert(is_inside(section.options[i].value, text, len));
        zk_assert(jaas_get(&section, section.options[i].name) != NULL);
    }
    jaas_section_fini(&section);
    free(error);
    free(text);
}

/* Replaces libkrb5's function, so that no path from the input is opened. */
krb5_error_code krb5_kt_resolve(krb5_context context, const char *name, krb5_keytab *keytab)
{
    (void)context;
    (void)keytab;
    zk_assert(name != NULL);
    return KRB5_KT_NOTFOUND;
}

static void set_up_client(const char *path)
{
    struct security security = { .jaas = xstrdup(path) };
    char *error = NULL;
    bool ok = security_read_jaas(&security, &error) == 0 && security_check(&security, &error) == 0;
    zk_assert(ok == (error == NULL));
    if (ok) {
        struct sasl_handshake gate;
        zk_assert(security_has_login(&security));
        sasl_handshake_init(&gate, &security, "localhost:2181", false);
        sasl_handshake_fini(&gate);
    }
    free(error);
    security_fini(&security);
}

static void set_up_member(const char *path)
{
    const struct config cfg = { .jaas_file = (char *)path,
                                .jaas_section = (char *)"Server",
                                .quorum_sasl = true,
                                .quorum_sasl_learner = true,
                                .quorum_server_section = (char *)"QuorumServer",
                                .quorum_learner_section = (char *)"QuorumLearner",
                                .quorum_principal = (char *)"zkquorum/localhost" };
    struct login_sections sections = { 0 };
    if (login_sections_open(&cfg, false, &sections) == 0) {
        zk_assert(sections.members.service && sections.members.host);
        zk_assert(sections.self.user && sections.self.password);
        sasl_identity_password(&sections.clients, "bob", 3);
        sasl_identity_password(&sections.members, sections.self.user, strlen(sections.self.user));
    }
    login_sections_close(&sections);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    log_set_level((enum log_level) - 1);
    parse(data, len);
    int fd = memfd_create("jaas", MFD_CLOEXEC);
    zk_assert(write(fd, data, len) == (ssize_t)len);
    char *path = xasprintf("/proc/self/fd/%d", fd);
    set_up_client(path);
    set_up_member(path);
    free(path);
    close(fd);
    return 0;
}
