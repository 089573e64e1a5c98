/* SPDX-License-Identifier: Apache-2.0 */
#ifndef FUSEFS_CORE_BASE_IN_DOUBT_H
#define FUSEFS_CORE_BASE_IN_DOUBT_H

/*
 * Determines the outcome of an in-doubt write, which is a write whose reply was lost with the
 * connection. The mount reads the znode back, and decides by what it finds:
 *
 *      unchanged      The write was not applied, and is resent.
 *      as intended    The write was applied.
 *      anything else  The write fails if it certainly was not applied. Otherwise the
 *                     outcome is unknown, which is reported as ZSYSTEMERROR (EIO).
 *
 * An existing znode proves that a create was applied only if the create is of the kind
 * IN_DOUBT_CREATE.
 *
 * The server may still apply the original request after the read. The resent request then fails,
 * and the znode is read back again. This module does no I/O.
 */
#include <stdbool.h>
#include <stdint.h>

struct Stat;

enum in_doubt_kind {
    /* A create that reports ZNODEEXISTS if the znode exists, no matter which client created it. */
    IN_DOUBT_ENSURE,
    /* A create whose caller must know whether this mount created the znode, as for O_EXCL and
     * mkdir. */
    IN_DOUBT_CLAIM,
    IN_DOUBT_CREATE, /* a create whose znode can be recognized by its data */
    IN_DOUBT_SET,    /* a setData */
    IN_DOUBT_DELETE,
    /* A write that is conditional on an earlier read. The read is repeated to find the outcome. */
    IN_DOUBT_AFTER_READ,
};

/* A write request as it was sent, and the state of the attempts to find its outcome. */
struct in_doubt_write {
    enum in_doubt_kind kind;
    int32_t version;   /* for a set or delete: the expected version, or -1 for any */
    int64_t mzxid;     /* the znode's mzxid before the write; 0 if absent or unknown */
    int64_t czxid;     /* for a delete: the czxid of the znode to delete, or 0 if unknown */
    const void *bytes; /* for a create or set: the data that was sent; not owned */
    int len;           /* length of `bytes`, or -1 for null data */
    /* For a set that shortens the value: the longer value that is being replaced. Not owned. */
    const void *longer;
    int longer_len;
    /* For a create: true if an earlier create by this mount may already have made a znode with this
     * name. */
    bool has_forerunner;
    /* For a create: true if a znode that already has this name must be read, no matter which client
     * created it. */
    bool reads_rival;
    int resent;        /* number of times that the write was resent */
    bool was_in_doubt; /* at least one attempt got no reply */
    /* True if the next reply belongs to the read that checks the write's outcome, and not to the
     * write itself. Only in_doubt_step sets this flag. */
    bool is_reading_back;
};

/* IN_DOUBT_RESEND_MAX limits how often a write is resent. IN_DOUBT_READS_MAX limits the attempts of
 * an IN_DOUBT_AFTER_READ write, which must also be retried after conflicts with other writers. */
enum { IN_DOUBT_RESEND_MAX = 3, IN_DOUBT_READS_MAX = 20 };

/* Results that ask the caller to act. They differ from every result code of libzookeeper. */
enum { IN_DOUBT_RESEND = 1, IN_DOUBT_READ_BACK };

/*
 * Determines the outcome of a write from a read-back of its znode. The caller passes the read's rc,
 * the Stat if rc is ZOK, and the znode's data if the write had data. in_doubt_step calls this
 * function; call it directly only for the operations of a multi. It returns:
 *
 *      ZOK              The write was applied.
 *      IN_DOUBT_RESEND  The write was not applied, and the caller must resend it. The
 *                       attempt is counted. A setData becomes conditional on the current
 *                       version, so that it cannot be applied twice.
 *      anything else    The write has failed, for example with ZNONODE or ZBADVERSION.
 *                       ZSYSTEMERROR means that the outcome cannot be determined.
 */
int in_doubt_resolve(struct in_doubt_write *c, int rc, const struct Stat *stat, const void *bytes,
                     int len);

/*
 * Handles a reply to the write, and returns what the caller must do next.
 *
 * IN_DOUBT_READ_BACK means that the caller must read the znode, and must pass that reply to this
 * function too, unless the write is of the kind IN_DOUBT_AFTER_READ. IN_DOUBT_RESEND means that the
 * caller must resend the write. Any other result is the write's final outcome.
 */
int in_doubt_step(struct in_doubt_write *c, int rc, const struct Stat *stat, const void *bytes,
                  int len);

/* Returns true if rc means that no reply arrived, so the request may or may not have been
 * applied. */
bool in_doubt_is_unknown(int rc);

/* Returns the result to report for a write that has stopped with the result rc. If an earlier
 * attempt got no reply, a refusal is replaced by ZCONNECTIONLOSS, because a refusal would wrongly
 * promise that nothing was changed. ZNONODE is not replaced, since it only says that the znode is
 * missing. */
int in_doubt_failure(const struct in_doubt_write *c, int rc);

/* Returns true if an IN_DOUBT_AFTER_READ write must repeat its read after this result. */
bool in_doubt_reads_again(int rc);

#endif
