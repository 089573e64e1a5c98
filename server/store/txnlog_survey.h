/* SPDX-License-Identifier: Apache-2.0 */
#ifndef SERVER_STORE_TXNLOG_SURVEY_H
#define SERVER_STORE_TXNLOG_SURVEY_H

/*
 * Examines a damaged place in a log file: what is left of the record there, and where the log goes
 * on.
 */
#include "server/store/txnlog_file.h"

/* The first valid record after a damaged place. */
struct txnlog_next {
    int64_t offset; /* 0 if there is no such record */
    int64_t zxid;
};

/* Reads a record like txnlog_file_record. If it is not valid, also finds the next valid record that
 * is newer than zxid. A znode's value may contain records too, and these are passed over if the end
 * of the damaged record can be told. That record is then read again, so that one which a running
 * server was just writing is neither reported as bad nor as followed by others. Returns 0 or
 * -errno. */
int txnlog_survey(struct txnlog_file *f, int64_t offset, int64_t zxid, struct txnlog_record *record,
                  struct txnlog_next *next);

enum misframed_part {
    MISFRAMED_NONE,
    MISFRAMED_LENGTH,
    MISFRAMED_END_MARK,
    MISFRAMED_ZERO_END_MARK, /* which an interrupted write can also leave */
};

/* A record whose checksum proves that its entry is intact, although the record cannot be read. */
struct txnlog_misframed {
    enum misframed_part part;    /* what is damaged */
    struct txnlog_record record; /* as it was written */
};

/* Examines the record at offset, given the result of its survey. The part is MISFRAMED_NONE unless
 * the file can be read, and only the length or only the end mark is wrong. */
struct txnlog_misframed txnlog_survey_frame(struct txnlog_file *f, int64_t offset,
                                            struct txnlog_next next);

/* Returns true if the bytes from offset to `next`, or else to the padding, look like one record
 * with a ruined frame. *record is then RECORD_BAD, unless the checksum still fits. */
bool txnlog_survey_guess(struct txnlog_file *f, int64_t offset, struct txnlog_next next,
                         struct txnlog_record *record);

/* Returns the offset of a record that txnlog_survey_guess accepts at the end of the damage which
 * begins at `offset`, or 0. Such a record has lost only its head to damage in earlier ones. */
int64_t txnlog_survey_find_last(struct txnlog_file *f, int64_t offset, struct txnlog_next next);

#endif
