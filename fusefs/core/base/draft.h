/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_DRAFT_H
#define FUSEFS_CORE_BASE_DRAFT_H

/*
 * A draft is a write buffer: it holds bytes that a program has written and that are not yet stored
 * in ZooKeeper. Each open file has its own draft (handle_write.h), except that all handles of an
 * in-memory file share one draft (memfile.h).
 *
 * A zeroed struct is an empty draft. Only draft_reserve and the draft_value functions allocate
 * memory. This module does no I/O.
 */
#include <stdbool.h>
#include <stddef.h>

#include "fusefs/core/base/cause.h"
#include "fusefs/core/base/dirty.h"

struct value;

/* How the bytes of a draft (write buffer) relate to the value that is stored in the znode. */
enum draft_base {
    DRAFT_NONE,    /* the draft holds no bytes */
    DRAFT_APPENDS, /* the bytes are to be appended to whatever value is stored */
    /* The bytes are the whole file, edited from one version of the znode. They are stored only if
     * the znode still has that version. */
    DRAFT_EDITS,
    DRAFT_REPLACES, /* the bytes are the whole file, and overwrite any version of the znode */
};

/* An append whose reply was lost, and whose outcome is not known yet. */
struct draft_doubt {
    size_t at;        /* offset of the appended bytes in the znode, if the append was applied */
    size_t len;       /* number of appended bytes, or 0 if no append is in doubt */
    size_t first_len; /* number of bytes in the shortest attempt to append at this offset */
    int64_t version;  /* the version that the append would give the znode, or -1 if unknown */
    /* Counted; a value that was sent, for its first `at` bytes. It is NULL after a takeover. */
    struct value *sent;
};

/* The receipt that the attempts to append the draft's bytes carry; see file/receipt.h. */
struct draft_receipt {
    uint32_t number; /* 0 if the draft holds no receipt */
    int64_t session_id;
    int64_t token;
};

struct draft {
    char *data; /* owned; NULL while cap is 0 */
    size_t len;
    size_t cap;
    /* The range of bytes not yet saved for a daemon that takes over the mount. */
    struct dirty_range unsaved;
    enum draft_base base;
    bool is_dirty;    /* the draft has changes that have not been sent to the server */
    int error;        /* errno of a failed write, which prevents storing the draft; otherwise 0 */
    enum cause cause; /* the cause of the errno in `error` */
    struct draft_doubt doubt;
    struct draft_receipt receipt;
};

void draft_fini(struct draft *draft);

/* Grows the draft's capacity to exactly cap, unless the capacity is already larger. Returns false
 * if memory runs out. */
bool draft_reserve(struct draft *draft, size_t cap);

/* Discards the draft's bytes, marks the draft as clean, and sets its base. */
void draft_reset(struct draft *draft, enum draft_base base);

/* Makes the draft (write buffer) hold the whole file, by inserting the given bytes before the bytes
 * that it already holds. */
void draft_make_whole(struct draft *draft, enum draft_base base, const char *bytes, size_t len);

/* Converts a draft (write buffer) that holds the whole file into an append, if the draft consists
 * of the `stored` bytes followed by more bytes. Only the additional bytes are kept. Any other
 * draft, and a draft with an error, is left unchanged. */
void draft_make_appends(struct draft *draft, const char *stored, size_t len);

/* Writes the bytes into the draft at the offset. A gap before the offset is filled with zeros. */
void draft_write(struct draft *draft, size_t offset, const char *bytes, size_t len);

/* Sets the draft's length. If the draft grows, the new bytes are zero. */
void draft_resize(struct draft *draft, size_t len);

/* draft_on_sent records that all of the draft's changes have been sent to the server.
 * draft_on_refused records that the request has failed, so the changes are unsent again. */
void draft_on_sent(struct draft *draft);
void draft_on_refused(struct draft *draft);

/* Records that `sent`, which ends with the draft's first len bytes, may have been stored as this
 * version of the znode. */
void draft_on_unknown(struct draft *draft, struct value *sent, size_t len, int64_t version);

/* Records that the append in doubt has stored len bytes. They are removed from the draft (write
 * buffer), whose rest is then an append. */
void draft_on_applied(struct draft *draft, size_t len);

/* Records that the append in doubt is not part of the value `stored`. The doubt remains if the
 * append could still be applied to that value. */
void draft_on_missing(struct draft *draft, const struct value *stored);

/* Resolves an append in doubt from the znode's value, with one of the two functions above. The
 * append counts as applied if its bytes are at their offset, or follow what is left of the value
 * that they extended, whose start may have been cut off. If the znode has changed exactly once,
 * nothing may follow them. */
void draft_resolve(struct draft *draft, const struct value *stored);

/* Removes the first len bytes from the draft (write buffer), after they have been appended to the
 * znode. The draft's base must be DRAFT_APPENDS. */
void draft_consume(struct draft *draft, size_t len);

/* Returns a new znode value that holds the first len bytes of the draft (write buffer), or NULL if
 * memory runs out. If the draft holds appended bytes, the bytes of `stored` are placed before them.
 * `stored` may be NULL. */
struct value *draft_value(const struct draft *draft, size_t len, const struct value *stored);
/* Works like draft_value, but puts the last `kept` bytes of `stored` before those of any draft. */
struct value *draft_value_after(const struct draft *draft, size_t len, const struct value *stored,
                                size_t kept);

/* Returns the length of the draft (write buffer) up to and including its last newline. Returns 0 if
 * it has no newline, or if a write to it has failed. */
size_t draft_lines_len(const struct draft *draft);

/* Records a failure that prevents storing the draft. An errno of 0 clears the failure. */
static inline void draft_fail(struct draft *draft, struct failure failure)
{
    draft->error = failure.err;
    draft->cause = failure.cause;
}

static inline struct failure draft_failure(const struct draft *draft)
{
    return (struct failure){ draft->error, draft->cause };
}

/* Returns the draft's bytes. The result is never NULL. */
static inline const char *draft_bytes(const struct draft *draft)
{
    return draft->data ? draft->data : "";
}

static inline bool draft_is_whole(const struct draft *draft)
{
    return draft->base == DRAFT_EDITS || draft->base == DRAFT_REPLACES;
}

/* Returns true if the file has been truncated to length 0, and has not been written since. */
static inline bool draft_is_emptied(const struct draft *draft)
{
    return draft_is_whole(draft) && draft->len == 0;
}

#endif
