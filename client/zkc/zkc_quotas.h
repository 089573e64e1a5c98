/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_QUOTAS_H
#define CLIENT_ZKC_ZKC_QUOTAS_H

/*
 * Keeps zkc_state.quota_changes, which tells whether a listing of /zookeeper/quota still holds.
 * libzookeeper cannot watch a znode outside the chroot, so the listing sets its watch without the
 * library's knowledge, and this module finds the event among the received data. The watch is not
 * restored after a reconnect. Whatever may end it therefore counts as a change too. The module is
 * private to client/zkc.
 */
struct reply_header_fields;
struct zkc;

/* Counts the reply if it is an event of the watch. Only the I/O thread may call this function. */
void zkc_quotas_note_reply(struct zkc *z, const struct reply_header_fields *head);
/* Call this when a connection has ended. */
void zkc_quotas_note_closed(struct zkc *z);
/* Call this before sending a request that removes or replaces the watches on a path or on its
 * children. */
void zkc_quotas_note_unwatch(struct zkc *z, const char *path);

#endif
