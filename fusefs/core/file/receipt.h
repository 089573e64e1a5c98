/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_FILE_RECEIPT_H
#define FUSEFS_CORE_FILE_RECEIPT_H

/*
 * A receipt proves whether an append was applied, which the file's bytes cannot do if several hosts
 * append the same line. It is an ephemeral znode below PIN_ROOT. The append is a multi that also
 * writes a token and the number of appended bytes into it.
 *
 * A draft (write buffer) holds a receipt from its first attempt until the outcome is known. All
 * these attempts use one token, and at most one of them can succeed, because each is conditional on
 * a version that was read before the receipt. The receipt is then free for the next append. If the
 * draft is discarded in doubt, its receipt is never used again, since an attempt may still arrive.
 *
 * A receipt is created directly before its first multi, without waiting for the reply. An append
 * goes without one if the login may not create it, or if the request has no room for it. The bytes
 * then decide (draft_resolve), as they do once the session has expired.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/base/ensemble.h"
#include "fusefs/core/base/draft.h"
#include "fusefs/core/read/wait_queue.h"

struct core;

enum { RECEIPT_PATH_SIZE = 64, RECEIPT_TEXT_SIZE = 48 };

struct receipt_slot {
    bool is_held;
    bool is_denied;  /* it admits only an earlier login, so it stays held */
    int64_t made_in; /* the session in which its create was last sent, or 0 */
};

struct receipts {
    struct receipt_slot *slots; /* owned; indexed by a receipt's number less 1 */
    size_t count;
    size_t first_free; /* all slots before this index are held */
    int64_t last_token;
    int64_t refused_until_ms; /* no receipt is used before this monotonic time */
    bool is_anonymous;        /* the servers know no identity for the ACL scheme "auth" */
    bool has_logged;
};

struct receipt_append {
    size_t len;        /* the number of appended bytes */
    size_t room;       /* the number of bytes by which the request may grow */
    bool was_in_doubt; /* an earlier attempt of this write has had no reply */
};

enum receipt_verdict {
    RECEIPT_LACKING, /* there is no receipt to go by */
    RECEIPT_UNREAD,  /* no server has replied */
    RECEIPT_APPLIED,
    RECEIPT_NOT_APPLIED, /* an attempt may still be on its way, though */
};

/* The state of one write that may carry a receipt. Zero-initialise it. */
struct receipt_use {
    struct core *core;
    struct draft_receipt held; /* the receipt that was last written or read */
    int index;                 /* of the receipt in the last multi, or 0 if that had none */
    int refusals;
    char path[RECEIPT_PATH_SIZE];
    char text[RECEIPT_TEXT_SIZE];
    enum receipt_verdict verdict; /* the result of the last receipt_read */
    size_t applied_len;           /* with RECEIPT_APPLIED, the number of bytes that were stored */
    done_fn done;
    void *arg;
};

void receipts_fini(struct receipts *all);

/* Adds a receipt after the `count` operations that append the draft's bytes, if that is possible,
 * and returns their new number. The added operation borrows from `use`. */
int receipt_add(struct core *core, struct draft *draft, struct receipt_append append,
                struct receipt_use *use, struct zkc_step *steps, int count);

/* Returns true if a multi has failed only because of its receipt. The caller must then build and
 * send the append again. */
bool receipt_has_failed(struct core *core, struct receipt_use *use,
                        const struct zkc_result *result);

/* Reads the draft's receipt, and sets use->verdict. `done` may be NULL. It receives ZOK, or the
 * error that left the receipt unread, and is called at once if the draft holds no receipt. */
void receipt_read(struct core *core, const struct draft *draft, struct receipt_use *use,
                  done_fn done, void *arg);

/* Resolves the draft's append in doubt, as far as use->verdict allows. `stored` is the znode's
 * value from before the receipt was read, or NULL. */
void receipt_resolve(struct draft *draft, const struct receipt_use *use,
                     const struct value *stored);

/* Frees the draft's receipt for other appends, unless the draft has an append in doubt. */
void receipt_release(struct core *core, struct draft *draft);

/* Reserves the receipt that a draft held in the previous daemon. Returns false if its number is
 * implausible. */
bool receipt_restore(struct core *core, const struct draft *draft);

#endif
