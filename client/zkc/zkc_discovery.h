/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_DISCOVERY_H
#define CLIENT_ZKC_ZKC_DISCOVERY_H

/*
 * What is found out about the ensemble beside the session, by threads that may hang as long as they like:
 * the addresses of its names, and what single servers say of themselves. A thread has one question and ends
 * with the answer; nobody waits for it, not even the end of the mount. Any thread may call this. Private to
 * zkc*.c.
 */
#include <stdbool.h>
#include <stdint.h>

#include "client/zkc/zkc.h"
#include "client/zkc/zkc_rotation.h"

struct buf;
struct security;
struct tls_context;
struct zkc_discovery;

/* options: borrowed until zkc_discovery_free. on_news(owner): there is an answer; with a lock held that these functions take. */
struct zkc_discovery *zkc_discovery_new(const struct zkc_options *options,
                                        void (*on_news)(void *owner), void *owner);
/* No news from now on. */
void zkc_discovery_free(struct zkc_discovery *s);

/* Looks up every name anew, and sees to Kerberos' tickets if the login needs them, but for those whose last look-up has not ended. */
void zkc_discovery_look_up(struct zkc_discovery *s);
/* A look-up is under way. */
bool zkc_discovery_is_looking_up(struct zkc_discovery *s);
/* Gives the line the addresses found last; a name that cannot be resolved any more keeps its old ones. */
void zkc_discovery_fill_rotation(struct zkc_discovery *s, struct zkc_rotation *line);
/* Appends what is wrong with each name: "zk1:2181: Name or service not known". */
void zkc_discovery_describe(struct zkc_discovery *s, struct buf *out);

/* Looks for a server with a quorum among the addresses, with the login as it is now. One search at a time.
 * tls: the context in use, or NULL; it is the fallback if the files cannot be used. */
void zkc_discovery_seek_writable(struct zkc_discovery *s, const struct security *security,
                                 struct tls_context *tls);
/* Whether one was found since the last call: its address. */
bool zkc_discovery_take_writable(struct zkc_discovery *s, char out[ADDRESS_BYTES]);

/* Asks the server how far the ensemble has got: zkc_probe_zxid, with the login as it is now. One question at a time. */
void zkc_discovery_ask_zxid(struct zkc_discovery *s, const struct address *address,
                            const struct security *security, struct tls_context *tls);
/* The answer since the last call, 0: none. */
int64_t zkc_discovery_take_zxid(struct zkc_discovery *s);

#endif
