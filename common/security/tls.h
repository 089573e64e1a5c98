/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COMMON_SECURITY_TLS_H
#define COMMON_SECURITY_TLS_H

/*
 * TLS as a transform of bytes: what came from the socket goes in, what the other side said comes out;
 * what we say goes in, what belongs on the socket gathers in out. No socket, no loop, no clock.
 *
 *      socket --tls_receive--> [ struct tls ] --> plain bytes
 *      socket <----- out ----- [ struct tls ] <--tls_send-- plain bytes
 *
 * Whatever is received is worked off at once: nothing that has been decrypted stays inside, so a caller
 * who waits for the socket waits for all there is. One thread.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/buf.h"
#include "common/security/tls_context.h"

enum tls_role { TLS_ACCEPT, TLS_CONNECT };

/* The part of a record that came before may come out together with what is received now. */
enum { TLS_RECORD_BYTES = 18 * 1024 };

struct tls {
    SSL *ssl;                    /* owned */
    struct tls_context *context; /* a reference */
    struct buf out;              /* to be sent; the caller consumes it */
    const uint8_t *in;           /* during tls_receive: what OpenSSL has not taken */
    size_t in_len;
    bool is_open;    /* the handshake is done */
    bool is_ended;   /* the other side has said that it sends no more */
    char error[160]; /* of the first failure, "" before it */
};

/* Server name: whom a TLS_CONNECT one wants to reach, as text or address; NULL: not told. The first words of a
 * TLS_CONNECT one are in out at once. */
struct tls *tls_new(struct tls_context *context, enum tls_role role, const char *server_name);
/* The server's certificate must name this host or address. Right behind tls_new. */
void tls_demand_name(struct tls *t, const char *server_name);
void tls_free(struct tls *t);

/* Takes all of bytes. Returns how many plain bytes are in out now, which may be none; -1: it has failed,
 * and an alert for the other side may be in t->out. plain_size is at least len + TLS_RECORD_BYTES. */
ssize_t tls_receive(struct tls *t, const uint8_t *bytes, size_t len, uint8_t *plain,
                    size_t plain_size);
/* It is open and has not failed. False: it fails now. */
bool tls_send(struct tls *t, const uint8_t *plain, size_t len);
/* Tells the other side that we send no more. Fine in any state. */
void tls_end(struct tls *t);

/* The certificate that the other side has proved, borrowed; NULL: it showed none. */
X509 *tls_peer_certificate(const struct tls *t);

/* The certificates from that one to the one that our trust store has, borrowed; NULL: it showed none, or was not asked. */
STACK_OF(X509) *tls_peer_chain(const struct tls *t);

/* Whether a connection that begins with this byte speaks TLS: a handshake record. No frame of any port does,
 * since this would be a length of 369 million, or a packet type or a protocol version that there is not. */
static inline bool tls_is_first_byte(uint8_t byte)
{
    return byte == 22;
}

/* For tls_context.c. NULL: out of memory. */
BIO_METHOD *tls_bytes_method(void);

#endif
