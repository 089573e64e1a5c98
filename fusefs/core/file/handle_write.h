/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_HANDLE_WRITE_H
#define FUSEFS_CORE_FILE_HANDLE_WRITE_H

/* Writing through a handle. A writer has a private buffer, which one setData stores (commit.h). */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/list.h"
#include "fusefs/core/base/dirty.h"

struct handle;
struct inode;
struct value;

struct handle_writer {
    char *data; /* owned */
    size_t len;
    size_t cap;
    struct dirty_range unsaved;
    bool has_data;       /* the buffer is in use */
    bool is_append;      /* it holds appended bytes only, not the whole content */
    bool is_at_end;      /* a truncated appender: the whole content, written at its end */
    bool any_version;    /* the setData is unconditional */
    bool is_dirty;       /* the buffer has changed since it was last sent */
    bool has_one_write;  /* dirty by the last write alone */
    bool only_truncated; /* dirty, but nothing has been written */
    bool is_flushed;     /* not written since a close that stored it, or reported why not */
    int sticky_error;    /* errno of a failed write, which prevents storing; 0: none */
    int64_t used_ms;     /* monotonic time of the open, or of the last write */
    pid_t thread;        /* that wrote or truncated last */
};

/* The value has to be loaded first. */
enum { HANDLE_NOT_LOADED = -1 };

/* Whether it has changes that the ensemble has not acknowledged. */
bool handle_has_unstored(const struct handle *h);

/* Whether it has such changes and may be mapped. The kernel's size and pages must then be those of this handle, or the kernel
 * would discard dirty pages. */
bool handle_is_mapped_writer(const struct handle *h);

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
