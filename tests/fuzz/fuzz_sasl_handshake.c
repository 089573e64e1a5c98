/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as what a server sends while a client logs in, in two pieces, and then the end. */
#include <stdint.h>
#include <string.h>

#include "common/assert.h"
#include "client/sasl_handshake.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct security security = { .has_tls = false };
    struct sasl_handshake gate;
    size_t half = len / 2;
    auth_list_add(&security.auths, "sasl", "bob:secret");
    sasl_handshake_init(&gate, &security, "zk1:2181", false);
    gate.asks_identity = true;
    sasl_handshake_receive(&gate, data, half);
    if (gate.state < SASL_HANDSHAKE_DONE) {
        sasl_handshake_receive(&gate, data + half, len - half);
    }
    sasl_handshake_end(&gate);
    zk_assert(!gate.is_refused || gate.state == SASL_HANDSHAKE_FAILED);
    size_t said = buf_readable(&gate.out);
    zk_assert(said == 0 || !memmem(buf_head(&gate.out), said, "secret", 6));
    sasl_handshake_fini(&gate);
    security_fini(&security);
    return 0;
}
