/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_NET_TLS_SOURCE_H
#define SERVER_NET_TLS_SOURCE_H

/*
 * Where the connections of one kind of port get their TLS context from. If it is to be so, the files are
 * looked at once a second, and when one has changed they are read again: connections from then on have the
 * new certificates, those that there are keep theirs. Files that cannot be used leave everything as it is,
 * with one line in the log, and are tried again every few seconds. A certificate that has expired or is not valid yet
 * does not replace a valid one. Once the certificate has expired, another entry of its unchanged key store may take its place.
 * A certificate that is about to expire is logged once a day.
 *
 * It also says how much of a turn handshakes may take, for each costs a signature, of a millisecond with
 * RSA, and a flood of them must not hold up the sessions that there are. Loop thread only.
 */
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#include "server/net/loop.h"
#include "server/net/revocation.h"
#include "common/security/tls_context.h"

enum { TLS_SOURCE_FILES = 4 };

/* What tells one version of a file from another. */
struct tls_file_stamp {
    struct timespec ctime; /* which a new owner or mode changes too */
    int64_t size;
    uint64_t ino; /* 0: it is not there */
};

struct tls_source {
    struct loop *loop;
    const char *name;                 /* of its keys in zoo.cfg, for log lines; static */
    const struct tls_options *options; /* borrowed */
    struct tls_context *context;      /* a reference; for the next connection */
    struct tls_context *pending;      /* a reference; read, but may not replace context yet */
    _Atomic int64_t not_after_s;      /* of context; any thread may read it. 0: not open */
    struct tls_validity_warning warning;
    bool reloads;
    struct revocation *revocation;    /* owned; NULL: nobody is asked for it */
    struct loop_timer timer;
    struct tls_file_stamp stamps[TLS_SOURCE_FILES]; /* of what was read last, or could not be */
    int64_t retry_ms;                 /* when to read the same files again; 0: they could be used */
    int64_t choice_ms;                /* when to seek a valid entry in the key store again */
    int64_t turn_ms;                  /* the turn that spent_us belongs to */
    int64_t spent_us;                 /* on handshakes */
};

/* Reads the files. 0, or a negative number after an ERROR line; -EINVAL: they cannot be used. */
int tls_source_open(struct tls_source *s, struct loop *loop, const char *name,
                    const struct tls_options *options, bool reloads);
/* Connections may outlive it, since each has its own reference, but for those whose certificates are being checked: they
 * do not become open any more. Fine if it was never opened. */
void tls_source_close(struct tls_source *s);

/* Whether another step of a handshake may be made in this turn. */
bool tls_source_may_shake_hands(struct tls_source *s);
static inline void tls_source_spend(struct tls_source *s, int64_t us)
{
    s->spent_us += us;
}

#endif
