/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_RUNTIME_SESSION_IO_H
#define FUSEFS_RUNTIME_SESSION_IO_H

/*
 * How the session reads and writes /dev/fuse: as libfuse itself would, but for three bits in the answer to INIT.
 *
 * libfuse before 3.17 (Debian 12 has 3.14) takes FUSE_CAP_PARALLEL_DIROPS for wanted and never tells
 * the kernel, which then lets one LOOKUP or READDIR of a directory run at a time, under a lock that no
 * signal interrupts. One process that waits for the ensemble would put everybody else who names a file
 * in that directory into D state. Nor does it know of HANDLE_KILLPRIV_V2, without which the kernel asks for an attribute
 * before each event, or of DIRECT_IO_ALLOW_MMAP.
 * So these bits are set in the answer as it passes. Later releases set them themselves, and from 3.18.3
 * on they let nobody between them and the device.
 *
 * Replies and requests are copied rather than spliced, which for values of at most a megabyte is no
 * loss.
 */
struct fuse_buf;
struct fuse_session;
struct fusefs;

/* What one WRITE may bring: INIT has to tell the kernel, since a request that is larger than the buffer for it is lost. */
enum { SESSION_WRITE_BYTES_MAX = 1 << 20 };
/* With the headers that precede the data. */
enum { SESSION_REQUEST_BYTES_MAX = SESSION_WRITE_BYTES_MAX + 4096 };

/* After fuse_session_mount and before the first request is read; the session's userdata is a struct fusefs. */
void session_io_attach(struct fuse_session *se);

/* Waits for a request, and reads it into buf->mem, of SESSION_REQUEST_BYTES_MAX. Returns its length, 0 when the file system
 * is unmounted, or -errno. */
int session_io_receive(struct fusefs *fs, struct fuse_buf *buf);
/* Notes what the kernel offers, if the request is FUSE_INIT. */
void session_io_note_init(struct fusefs *fs, const struct fuse_buf *buf);

#endif
