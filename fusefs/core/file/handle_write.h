/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_HANDLE_WRITE_H
#define FUSEFS_CORE_FILE_HANDLE_WRITE_H

/*
 * Writing through a handle. A writer has a private buffer, which one setData stores (commit.h). The mode says what the buffer
 * holds, and the state whether it has to be stored. Only writer_step changes them.
 *
 *      UNBUFFERED --copied--> WHOLE                CLEAN --changed, refused--> DIRTY
 *          ^---------dropped----+                    |  <------sent---------     |
 *                                                  closed                      closed
 *      APPEND ------copied--> WHOLE_APPEND           v  -------refused------>    v
 *          ^---------dropped----+                 FLUSHED <----sent--------- FLUSHING
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "fusefs/core/base/write_buffer.h"

struct handle;
struct inode;
struct value;

enum write_mode {
    WRITE_UNBUFFERED,   /* the buffer is empty, and the handle's version is the content */
    WRITE_WHOLE,        /* it holds the whole content */
    WRITE_APPEND,       /* it holds what is to be appended to the present version */
    WRITE_WHOLE_APPEND, /* an appender has truncated: the whole content, written at its end */
};

enum write_state {
    WRITE_CLEAN,    /* all changes have been sent */
    WRITE_DIRTY,    /* some have not, and RELEASE stores them unless a close does */
    WRITE_FLUSHING, /* some have not, and a close stores them or has reported why not */
    WRITE_FLUSHED,  /* clean, and not written since a close */
};

enum write_event {
    WRITE_ON_COPIED,  /* the buffer has the whole content now */
    WRITE_ON_DROPPED, /* the buffer is discarded */
    WRITE_ON_CHANGED, /* by a write or a truncation */
    WRITE_ON_SHARED,  /* the in-memory file was written, which has the bytes of all handles */
    WRITE_ON_SENT,    /* all changes are in a request */
    WRITE_ON_REFUSED, /* that request has failed */
    WRITE_ON_CLOSED,  /* by a close that stores */
};

struct handle_writer {
    struct write_buffer buffer;
    enum write_mode mode;
    enum write_state state;
    bool any_version;   /* the setData is unconditional */
    bool has_one_write; /* dirty by the last write alone */
    bool has_pages;     /* it has taken dirty pages of a shared mapping of any process */
    int sticky_error;   /* errno of a failed write, which prevents storing; 0: none */
    pid_t thread;       /* that wrote or truncated last */
    int64_t used_ms;    /* monotonic time of the open, or of the last write */
};

void writer_step(struct handle_writer *writer, enum write_event event);

static inline bool writer_is_dirty(const struct handle_writer *writer)
{
    return writer->state == WRITE_DIRTY || writer->state == WRITE_FLUSHING;
}

static inline bool writer_is_flushed(const struct handle_writer *writer)
{
    return writer->state == WRITE_FLUSHING || writer->state == WRITE_FLUSHED;
}

static inline bool writer_is_whole(const struct handle_writer *writer)
{
    return writer->mode == WRITE_WHOLE || writer->mode == WRITE_WHOLE_APPEND;
}

/* Whether the file was opened with O_APPEND. */
static inline bool writer_writes_at_end(const struct handle_writer *writer)
{
    return writer->mode == WRITE_APPEND || writer->mode == WRITE_WHOLE_APPEND;
}

/* Whether it has emptied the file, and written nothing since. */
static inline bool writer_is_emptied(const struct handle_writer *writer)
{
    return writer_is_whole(writer) && writer->buffer.len == 0;
}

/* The value has to be loaded first. */
enum { HANDLE_NOT_LOADED = -1 };

/* Whether it has changes that the ensemble has not acknowledged. */
bool handle_has_unstored(const struct handle *h);

/* Whether it has such changes and may be mapped. The kernel's size and pages must then be those of this handle, or the kernel
 * would discard dirty pages. */
bool handle_is_mapped_writer(const struct handle *h);

/* Returns the handle that takes a dirty page which the kernel sends through h. The kernel uses the open file that mapped last,
 * whichever process has changed the page. */
struct handle *handle_for_page(struct handle *h);

/* Returns another handle of the file whose unstored pages may have been changed through h's mapping, or NULL. They are stored
 * when h is. */
struct handle *handle_find_page_holder(const struct handle *h);

/* Returns the handle that has created the empty znode and holds its first contents, which are not stored yet; or NULL. This
 * host reads those. */
const struct handle *handle_find_creator(const struct inode *inode);

/* Returns the creator whose bytes are read through h in place of its own version, or NULL. */
const struct handle *handle_follows_creator(const struct handle *h);

/* Whether a writer has unstored changes, or has opened or written the file since that monotonic time. */
bool handle_has_writer(const struct inode *inode, int64_t since_ms);

/* Returns the largest size that fits a request, along with the path and the check of its lock. */
size_t handle_limit(const struct handle *h);

/* Returns 0, or why nothing that is written can be stored: another client has deleted the file or its directory. */
int handle_write_errno(const struct handle *h);

/* Returns 0, or what is known to prevent storing the bytes that were written. */
int handle_store_errno(const struct handle *h);

/* Bases a writer of a new file on the value that it was created with, whatever has been written since. made may be NULL. */
void handle_start_new(struct handle *h, struct value *made);

/* Prepares the buffer for a write: 0, ENOMEM or HANDLE_NOT_LOADED. */
int handle_make_private(struct handle *h);

/* Fills the buffer with the whole content, even of an appender, so that it can be truncated. Errors as above. */
int handle_make_whole(struct handle *h);

/* Writes to the buffer: 0, or ENOMEM and nothing has changed. */
int handle_write(struct handle *h, const char *bytes, size_t len, off_t offset);

/* Sets the buffer's length, with the same errors. Length 0 always succeeds. */
int handle_truncate(struct handle *h, size_t len);

/* Returns the length of the complete lines that were appended and are not yet stored. */
size_t handle_appended_lines(const struct handle *h);

/* Discards all appended bytes, after a failed write. */
void handle_discard_appended(struct handle *h);

/* Removes the last append, which had this length and was reported as failed, so that it is not stored later. */
void handle_take_back(struct handle *h, size_t len);

/* Reverts the last write, which had this length and was cancelled before it was sent. */
void handle_undo_write(struct handle *h, size_t len);

#endif
