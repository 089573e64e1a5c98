/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/txnlog_advice.h"

#include <inttypes.h>
#include <stdlib.h>

#include "common/shell_quote.h"
#include "common/xalloc.h"
#include "server/core/zxid.h"
#include "server/store/txnlog.h"

#define PUT_BACK "If you have a complete copy of the file, put it in its place. "
#define GIVE_UP PUT_BACK "Only if you have none, give up every txn after the damage"
#define MOVE_FOREIGN "Move the file away only if this server did not write it"

/* What is at the damaged place, and after it. A file that cannot be read leaves all fields 0. */
struct survey {
    bool is_bad; /* the record is complete, but wrong */
    struct txnlog_next next;
    bool reaches_next_file; /* the last valid record directly precedes the next file's first */
};

static bool ends_with(struct txnlog_file *f, int64_t start, int64_t zxid)
{
    int64_t offset;
    return txnlog_file_find_record(f, start, zxid - 1, &offset) == 1 &&
           txnlog_file_find_record(f, offset, zxid, &offset) == 0;
}

static struct survey survey(const struct txnlog_damage *d)
{
    struct survey s = { 0 };
    struct txnlog_file f;
    struct txnlog_record record;
    if (txnlog_file_open(d->fs, d->path, d->entry_bytes_max, &f) != 0) {
        return s;
    }
    if (txnlog_file_survey(&f, d->offset, d->previous_zxid, &record, &s.next) == 0) {
        s.is_bad = record.state == RECORD_BAD;
        s.reaches_next_file = s.next.offset > 0 && d->next_file_zxid > 0 &&
                              ends_with(&f, s.next.offset, d->next_file_zxid - 1);
    }
    txnlog_file_close(&f);
    return s;
}

bool txnlog_is_covered(int64_t next_zxid, int64_t covered_zxid)
{
    return next_zxid - 1 <= covered_zxid && zxid_counter(next_zxid) != 1;
}

/* Returns NULL if every repair loses txns. `word` is the file's path, quoted for the shell. */
static char *advise_lossless(const struct txnlog_damage *d, const struct survey *s,
                             const char *word)
{
    if (d->offset == 0 && s->next.offset == TXNLOG_HEADER_BYTES) {
        return xasprintf("Repair the header, which loses no txn, with `printf ZKLG | dd of=%s "
                         "conv=notrunc`. " MOVE_FOREIGN,
                         word);
    }
    if (s->next.offset > 0 && txnlog_is_covered(s->next.zxid, d->snapshot_zxid)) {
        return xasprintf("The snapshot contains the damaged txns. Remove them from the log, which "
                         "loses no write, with `zkserver txnlog recover --covered=0x%" PRIx64
                         " %s`",
                         (uint64_t)s->next.zxid - 1, word);
    }
    if (d->offset > 0 && s->is_bad && d->next_file_zxid == d->previous_zxid + 1) {
        return xasprintf("The next log file begins with the next txn. Keep that file, and cut off "
                         "the damage, which loses no write, with `zkserver txnlog chop -z "
                         "0x%" PRIx64 " %s`",
                         (uint64_t)d->previous_zxid, word);
    }
    return NULL;
}

static char *advise_lossy(const struct txnlog_damage *d, const struct survey *s, const char *word)
{
    if (d->offset == 0 && s->next.offset == 0) {
        return xstrdup(PUT_BACK MOVE_FOREIGN ", or if you give up its txns");
    }
    if (d->offset == 0) {
        return xasprintf(GIVE_UP ": save the output of `zkserver txnlog dump --skip-damage %s`, "
                                 "and move this file and the later log files away",
                         word);
    }
    if (!s->is_bad && s->next.offset == 0) {
        return xstrdup(GIVE_UP ": move the later log files away");
    }
    return xasprintf(GIVE_UP " with: zkserver txnlog chop -z 0x%" PRIx64
                             " %s, and move the later log files away",
                     (uint64_t)d->previous_zxid, word);
}

static char *advise(const struct txnlog_damage *d, const struct survey *s)
{
    char *word = shell_quote(d->path);
    char *advice = advise_lossless(d, s, word);
    advice = advice ? advice : advise_lossy(d, s, word);
    free(word);
    return advice;
}

char *txnlog_advise(const struct txnlog_damage *damage)
{
    struct survey s = survey(damage);
    return advise(damage, &s);
}

char *txnlog_advise_on_gap(const struct txnlog_damage *damage)
{
    struct survey s = survey(damage);
    if (!s.reaches_next_file) {
        return NULL;
    }
    char *advice = advise(damage, &s);
    char *text = xasprintf("The cause is damage in %s, at offset %" PRId64 ". %s", damage->path,
                           damage->offset, advice);
    free(advice);
    return text;
}
