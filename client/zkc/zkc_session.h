/* SPDX-License-Identifier: Apache-2.0 */
#ifndef CLIENT_ZKC_ZKC_SESSION_H
#define CLIENT_ZKC_ZKC_SESSION_H

/*
 * libzookeeper's handle from its opening to its end, and what it tells of the session; private to zkc*.c. Without
 * zkc's lock, by zkc_start, zkc_stop and the keeper only: no two of these at a time.
 */
struct zkc;
struct zkc_evidence;

/* Opens a session, or takes the last one over; its events may arrive before this returns. 0 or -errno. */
int zkc_session_open(struct zkc *z);
/* That has failed: the keeper tries again. */
void zkc_session_retry(struct zkc *z, int err);
/* Calls that the library has not answered by the end are answered here; reads wait for the next session. */
void zkc_session_close(struct zkc *z);
void zkc_session_reopen(struct zkc *z);

/* The I/O thread: the session is of no use, and another one is opened, as if it had expired. */
void zkc_session_give_up(struct zkc *z, const char *why);
/* A server does not believe that we are who we say: why, of which the log has the first. */
void zkc_session_note_refused(struct zkc *z, const char *why);
/* The I/O thread, while disconnected: the library has seen a zxid that the ensemble has lost, so every server refuses it.
 * The keeper resumes the session in a new handle. The old one never connects again, so closing it does not end the session. */
void zkc_session_reset_zxid(struct zkc *z);
/* The I/O thread: what a learned server is checked against. */
void zkc_session_get_evidence(struct zkc *z, struct zkc_evidence *out);
/* Call when a connection attempt has failed. A redial (zkc_trial.h) is then reported as a lost connection. */
void zkc_session_note_attempt_failed(struct zkc *z);

#endif
