/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_DISCOVERY_H
#define CLIENT_ZKC_ZKC_DISCOVERY_H

/*
 * Runs the operations that can block in background threads: name resolution, Kerberos ticket requests, and probes of
 * single servers (zkc_probe.h). Each job has a detached thread, so a hung one delays neither the session nor unmounting.
 * Such a thread can outlive zkc_discovery_free, so the process must end by _exit. Thread-safe. Private to zkc*.c.
 */
#include <stdbool.h>
#include <stdint.h>

#include "client/zkc/zkc.h"
#include "client/zkc/zkc_rotation.h"

struct buf;
struct security;
struct tls_context;
struct zkc_discovery;
struct zkc_evidence;

/* options: borrowed until zkc_discovery_free. on_result(owner) is called when a job has finished, with a lock held that
 * these functions take. */
struct zkc_discovery *zkc_discovery_new(const struct zkc_options *options,
                                        void (*on_result)(void *owner), void *owner);
/* on_result is not called after this. */
void zkc_discovery_free(struct zkc_discovery *s);

/* Replaces the servers that are used in addition to the given ones. list: as for hosts_split; may be "". */
void zkc_discovery_set_members(struct zkc_discovery *s, const char *list);

/* Resolves every name again and fetches the Kerberos tickets that the login needs. Skips names with a pending lookup. */
void zkc_discovery_look_up(struct zkc_discovery *s);
/* A look-up of a given name is under way. */
bool zkc_discovery_is_looking_up(struct zkc_discovery *s);
/* Passes the latest addresses to the rotation; a name that no longer resolves keeps its old ones. */
void zkc_discovery_fill_rotation(struct zkc_discovery *s, struct zkc_rotation *rotation);
/* Appends what is wrong with each name: "zk1:2181: Name or service not known". */
void zkc_discovery_describe(struct zkc_discovery *s, struct buf *out);

enum zkc_verification {
    ZKC_VERIFICATION_NONE,
    ZKC_VERIFICATION_CONNECTING,
    ZKC_VERIFICATION_ASKING,
    ZKC_VERIFICATION_DONE,
};

/* Starts to check that a learned server belongs to the mount's ensemble: it has one of the anchors, or else it can resume
 * the session. The mount must have no connection meanwhile. tls: as below. */
void zkc_discovery_verify(struct zkc_discovery *s, const struct address *address,
                          const struct zkc_evidence *evidence, const struct security *security,
                          struct tls_context *tls);
/* Once it is done, *error is 0 for a member, or else an error of zkc_rotation.h. */
enum zkc_verification zkc_discovery_get_verification(struct zkc_discovery *s, int *error);
/* Discards the result, or abandons the check. */
void zkc_discovery_end_verification(struct zkc_discovery *s);

/* Looks for a server with a quorum among the addresses, with the login as it is now. One search at a time. A learned
 * server must have one of the anchors.
 * tls: the context in use, or NULL; it is the fallback if the files cannot be used. */
void zkc_discovery_seek_writable(struct zkc_discovery *s, const struct zkc_evidence *evidence,
                                 const struct security *security, struct tls_context *tls);
/* Whether one was found since the last call: its address. */
bool zkc_discovery_take_writable(struct zkc_discovery *s, char out[ADDRESS_BYTES]);

/* Starts zkc_probe_quorum. zkc_probe_limit.h may prevent that. */
void zkc_discovery_probe_quorum(struct zkc_discovery *s, const struct address *address,
                                bool is_only_alternative, const struct zkc_evidence *evidence,
                                const struct security *security, struct tls_context *tls);
/* Whether one has succeeded since the last call: its address. */
bool zkc_discovery_take_quorum(struct zkc_discovery *s, char out[ADDRESS_BYTES]);
/* The same pair for zkc_probe_is_alive. */
void zkc_discovery_probe_life(struct zkc_discovery *s, const struct address *address,
                              const struct security *security, struct tls_context *tls);
bool zkc_discovery_take_life(struct zkc_discovery *s);
/* Ignores the results of the probes of both kinds that have been started. */
void zkc_discovery_discard_quorum(struct zkc_discovery *s);

/* Starts zkc_probe_zxid with the current credentials. One probe at a time. */
void zkc_discovery_probe_zxid(struct zkc_discovery *s, const struct address *address,
                              const struct security *security, struct tls_context *tls);
/* Call on each connection: the mount may now see later changes than an earlier probe. */
void zkc_discovery_discard_zxid(struct zkc_discovery *s);
/* Its result, once; 0: none. */
int64_t zkc_discovery_take_zxid(struct zkc_discovery *s);

#endif
