/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_CHANNEL_H
#define SERVER_NET_CHANNEL_H

/*
 * One connected socket in the loop, in plain or under TLS: who uses it cannot tell the difference.
 *
 *      accepted:  DETECTING --first byte says TLS--> SHAKING --> CHECKING --> OPEN      each of them --> FAILED
 *                     +------- or plain, if that may be ---------------------> OPEN
 *      dialled:   SHAKING, or OPEN at once in plain
 *
 * CHECKING is for certificates that may have been revoked, if the source is to ask for that.
 *
 * The user asks for the events that it wants and is called for them as with loop_io; until the channel is
 * OPEN there is nothing to read, and what is to be written waits with the user. The channel itself sees to
 * it that a handshake and what TLS has encrypted move on. At most CHANNEL_WIRE_BYTES of encrypted bytes wait
 * for a slow reader; who sends for a TLS that does not take ours is not read from either. Loop thread only.
 */
#include <openssl/x509.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "server/net/loop.h"
#include "common/security/tls.h"
#include "server/net/tls_source.h"

enum channel_mode { CHANNEL_PLAIN, CHANNEL_TLS, CHANNEL_EITHER };

/* How the connections of a port begin. */
struct channel_options {
    enum channel_mode mode;    /* EITHER: for accepted ones only; the first byte decides */
    struct tls_source *source; /* borrowed; NULL: mode is PLAIN */
};

enum channel_state {
    CHANNEL_DETECTING,
    CHANNEL_SHAKING,
    CHANNEL_CHECKING,
    CHANNEL_OPEN,
    CHANNEL_FAILED
};

/* channel_recv needs this much room; and what may wait encrypted. */
enum { CHANNEL_RECV_BYTES_MIN = 48 * 1024, CHANNEL_WIRE_BYTES = 64 * 1024 };

struct channel {
    struct loop *loop;
    struct loop_io io;
    const struct channel_options *options; /* borrowed */
    enum channel_state state;
    uint32_t wanted;         /* by the user */
    struct tls *tls;         /* owned; NULL: plain */
    struct revocation_check *check; /* owned; NULL: neither CHECKING nor refused by it */
    struct loop_timer timer; /* set until it is OPEN, unless it is plain from the start */
    const char *error;       /* static, or the tls's or the check's */
    void (*fn)(void *arg, uint32_t events);
    void *arg;
};

/* Both take fd, also on failure, and want EPOLLIN. 0 or -errno. Options and arg stay until channel_close;
 * server_name as for tls_new. The struct may be zero before. */
int channel_accept(struct channel *ch, struct loop *loop, int fd,
                   const struct channel_options *options, void (*fn)(void *arg, uint32_t events),
                   void *arg);
int channel_dialled(struct channel *ch, struct loop *loop, int fd,
                    const struct channel_options *options, const char *server_name,
                    void (*fn)(void *arg, uint32_t events), void *arg);
/* Sends what TLS still has as far as the kernel takes it, and closes the socket; fn is not called any more. */
void channel_close(struct channel *ch);

/* As recv: how many bytes; 0: end of input; -EAGAIN: none now; another -errno: it has failed.
 * size is at least CHANNEL_RECV_BYTES_MIN. */
ssize_t channel_recv(struct channel *ch, uint8_t *bytes, size_t size);
/* As send: how many bytes it has taken, at least one; -EAGAIN: none now, EPOLLOUT tells when; another -errno: it
 * has failed. */
ssize_t channel_send(struct channel *ch, const uint8_t *bytes, size_t len);
/* Ends our side of it; what was taken has left (channel_backlog). 0 or -errno. */
int channel_shut(struct channel *ch);
/* EPOLLIN, EPOLLOUT. */
void channel_want(struct channel *ch, uint32_t events);

/* Bytes that the kernel has taken and the other side has not acknowledged; 0 if that is unknown. */
int channel_unacknowledged(const struct channel *ch);
/* Bytes that channel_send has taken and the kernel has not. */
static inline size_t channel_backlog(const struct channel *ch)
{
    return ch->tls ? buf_readable(&ch->tls->out) : 0;
}
static inline bool channel_is_open(const struct channel *ch)
{
    return ch->state == CHANNEL_OPEN;
}
/* Once it has failed: why, if TLS knows it; NULL: the socket has. */
static inline const char *channel_error(const struct channel *ch)
{
    return ch->error;
}
/* The other side's, borrowed; NULL: plain, not OPEN yet, or it has shown none. */
static inline X509 *channel_certificate(const struct channel *ch)
{
    return ch->tls ? tls_peer_certificate(ch->tls) : NULL;
}

#endif
