/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as the name of an x509 ACL, as a certificate whose subject and hosts are looked at, and as what a client
 * sends to a TLS port, in pieces. */
#include <openssl/err.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/assert.h"
#include "common/security/certificate.h"
#include "common/xalloc.h"
#include "common/security/tls.h"
#include "server/tree/x500_name.h"
#include "tests/lib/certificates.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static struct tls_context *context;

static void make_context(void)
{
    struct certificates made;
    char *error = NULL;
    certificates_init(&made);
    free(certificates_write(&made, "server", "DNS:localhost", NULL));
    struct tls_options o = certificates_options(&made, "server", TLS_CLIENT_AUTH_WANT);
    context = tls_context_load(&o, &error);
    zk_assert(context != NULL);
    certificates_free_options(&o);
    certificates_fini(&made);
}

static void take_certificate(const uint8_t *data, size_t len)
{
    X509 *certificate = d2i_X509(NULL, &data, (long)len);
    if (certificate) {
        struct buf subject = BUF_EMPTY;
        certificate_put_subject(certificate, &subject);
        certificate_names_host(certificate, "zk1.example");
        certificate_names_host(certificate, "127.0.0.1");
        certificate_names_host(certificate, "::1");
        buf_fini(&subject);
        X509_free(certificate);
    }
    ERR_clear_error();
}

static void take_stream(const uint8_t *data, size_t len)
{
    static uint8_t plain[4096 + TLS_RECORD_BYTES];
    struct tls *t = tls_new(context, TLS_ACCEPT, NULL);
    while (len > 0 && !t->error[0]) {
        size_t some = len < 4096 ? len : 4096;
        zk_assert(tls_receive(t, data, some, plain, sizeof(plain)) <= 0);
        data += some;
        len -= some;
    }
    zk_assert(!t->is_open); /* nobody guesses a handshake */
    tls_free(t);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    if (!context) {
        make_context();
    }
    x500_name_is_valid((struct slice){ data, (int32_t)len });
    take_certificate(data, len);
    take_stream(data, len);
    return 0;
}
