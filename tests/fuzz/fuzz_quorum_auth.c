/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as what a server sends that must log in by SASL and does not know the password, in two pieces, of which the
 * first byte tells the length. It is never let in. */
#include <stdlib.h>
#include <unistd.h>

#include "common/assert.h"
#include "common/log.h"
#include "server/net/quorum_auth.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static struct loop loop;
static struct sasl_thread accepting;
static struct sasl_identity identity;
static struct quiet told;

static void set_up(void)
{
    static const char text[] = "S { x.DigestLoginModule required user_member=\"a password\"; };";
    char path[] = "/tmp/fuzz_member_login.XXXXXX";
    int fd = mkstemp(path);
    zk_assert(fd >= 0 && write(fd, text, sizeof(text) - 1) == sizeof(text) - 1);
    close(fd);
    const struct sasl_identity_options o = {
        .path = path, .section = "S", .service = "zookeeper-quorum", .domain = "zk-quorum-sasl-md5"
    };
    zk_assert(sasl_identity_open(&o, &identity) == 1);
    unlink(path);
    zk_assert(sasl_login_start_library() == 0);
    zk_assert(loop_init(&loop) == 0);
    zk_assert(sasl_thread_start(&accepting, &loop) == 0);
    log_set_level(LOG_ERROR);
}

static void on_change(void *arg)
{
    struct quorum_auth *l = arg;
    zk_assert(l->state != QUORUM_AUTH_DONE);
}

/* Until it wants more bytes than there are. */
static void take_all(struct quorum_auth *l, struct buf *in)
{
    size_t before;
    do {
        before = buf_readable(in);
        quorum_auth_take(l, in);
        while (l->talk && l->talk->is_with_thread) {
            zk_assert(loop_turn(&loop, 1000) == 0);
        }
    } while (buf_readable(in) < before);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    if (!identity.service) {
        set_up();
    }
    const struct quorum_auth_config all = { .loop = &loop,
                                            .accepting = &accepting,
                                            .server = &identity,
                                            .is_required = true,
                                            .told = &told,
                                            .told_ours = &told };
    struct buf in = BUF_EMPTY;
    struct buf out = BUF_EMPTY;
    struct quorum_auth l;
    quorum_auth_accept(&l, "peer", &all, NULL, &out, on_change, &l);
    size_t cut = len > 0 && data[0] < len ? data[0] : len;
    buf_append(&in, data, cut);
    take_all(&l, &in);
    buf_append(&in, data + cut, len - cut);
    take_all(&l, &in);
    quorum_auth_take_end(&l);
    zk_assert(l.state != QUORUM_AUTH_DONE);
    zk_assert((l.state == QUORUM_AUTH_REFUSED) == (l.error != NULL));
    quorum_auth_end(&l);
    buf_fini(&in);
    buf_fini(&out);
    return 0;
}
