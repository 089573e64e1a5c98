/* SPDX-License-Identifier: Apache-2.0 */
#include "server/store/txnlog_advice.h"

#include <inttypes.h>
#include <stdlib.h>

#include "common/shell_quote.h"
#include "common/xalloc.h"
#include "server/store/txnlog.h"
#include "server/store/txnlog_survey.h"

#define PUT_BACK "If you have a complete copy of the file, put it in its place. "
#define IF_NO_COPY PUT_BACK "Only if you have none, "
#define GIVE_UP "give up every txn after the damage"
#define COVERED "The snapshot contains every txn that is left in this file. "
#define MOVE_FOREIGN "Move the file away only if this server did not write it"

/* The valid records from some place in a file to its end. */
struct rest {
    int64_t needed; /* the number of their txns that the snapshot and the earlier records lack */
    int64_t newest_zxid;
    bool ends_file; /* there is such a record, and only zeros follow the last one */
};

/* What is at the damaged place, and after it. After a damaged header, `misframed` describes the
 * first record. A file that cannot be read leaves all fields 0. */
struct survey {
    bool is_bad;  /* the record is complete, but wrong */
    bool is_last; /* it has a bad checksum, and only zeros follow it */
    struct txnlog_next next;
    struct rest rest;       /* from `next` on */
    bool reaches_next_file; /* the last valid record directly precedes the next file's first */
    enum misframed_part misframed; /* only if the record's txn continues the log */
    uint32_t entry_len;            /* of a misframed record */
};

/* Reads on from offset, past any damage. Txns from end_zxid on are not counted, because the next
 * file repeats them. */
static struct rest read_rest(const struct txnlog_damage *d, struct txnlog_file *f, int64_t offset,
                             int64_t end_zxid)
{
    struct rest rest = { 0 };
    int64_t last_end = -1;
    int64_t content_end;
    struct txnlog_record record;
    struct txnlog_next next;
    while (offset > 0 && txnlog_survey(f, offset, d->previous_zxid, &record, &next) == 0) {
        if (record.state == RECORD_OK) {
            rest.newest_zxid = record.zxid > rest.newest_zxid ? record.zxid : rest.newest_zxid;
            rest.needed += record.zxid > d->snapshot_zxid && record.zxid > d->previous_zxid &&
                           (end_zxid == 0 || record.zxid < end_zxid);
            last_end = record.end;
        }
        offset = record.state == RECORD_OK ? record.end : next.offset;
    }
    rest.ends_file = txnlog_file_content_end(f, &content_end) == 0 && content_end == last_end;
    return rest;
}

static int64_t count_in_later_files(const struct txnlog_damage *d)
{
    int64_t count = 0;
    for (size_t i = 0; i < d->later_count; i++) {
        struct txnlog_file f;
        char *path = fs_join(d->dir, d->later_files[i].name);
        if (txnlog_file_open(d->fs, path, d->entry_bytes_max, &f) == 0) {
            int64_t end_zxid = i + 1 < d->later_count ? d->later_files[i + 1].zxid : 0;
            count += read_rest(d, &f, TXNLOG_HEADER_BYTES, end_zxid).needed;
            txnlog_file_close(&f);
        }
        free(path);
    }
    return count;
}

static bool ends_with(struct txnlog_file *f, int64_t start, int64_t zxid)
{
    int64_t offset;
    return txnlog_file_find_record(f, start, zxid - 1, &offset) == 1 &&
           txnlog_file_find_record(f, offset, zxid, &offset) == 0;
}

/* Returns true if the record's txn belongs at this place. One without an end mark may be an
 * unfinished write that a later epoch has dropped, so whatever follows must have the next zxid. */
static bool continues_log(const struct txnlog_damage *d, struct txnlog_next next,
                          const struct txnlog_misframed *m)
{
    int64_t zxid = m->record.zxid;
    if (zxid <= d->previous_zxid || (d->next_file_zxid > 0 && zxid >= d->next_file_zxid)) {
        return false;
    }
    bool follows = d->previous_zxid == 0 || txnlog_is_next_zxid(d->previous_zxid, zxid) ||
                   txnlog_is_next_zxid(d->snapshot_zxid, zxid);
    if (!follows || m->part != MISFRAMED_ZERO_END_MARK) {
        return follows;
    }
    return next.offset > 0 ? txnlog_is_next_zxid(zxid, next.zxid)
                           : d->next_file_zxid == 0 || d->next_file_zxid - 1 == zxid;
}

static struct survey survey(const struct txnlog_damage *d)
{
    struct survey s = { 0 };
    struct txnlog_file f;
    struct txnlog_record record = { 0 };
    if (txnlog_file_open(d->fs, d->path, d->entry_bytes_max, &f) != 0) {
        return s;
    }
    if (txnlog_survey(&f, d->offset, d->previous_zxid, &record, &s.next) == 0) {
        int64_t content_end;
        s.is_bad = record.state == RECORD_BAD;
        s.is_last = s.is_bad && record.data && txnlog_file_content_end(&f, &content_end) == 0 &&
                    content_end == record.end;
        s.rest = read_rest(d, &f, s.next.offset, d->next_file_zxid);
        s.reaches_next_file = s.next.offset > 0 && d->next_file_zxid > 0 &&
                              ends_with(&f, s.next.offset, d->next_file_zxid - 1);
        struct txnlog_misframed found =
            txnlog_survey_frame(&f, d->offset > 0 ? d->offset : TXNLOG_HEADER_BYTES, s.next);
        if (found.part != MISFRAMED_NONE && continues_log(d, s.next, &found)) {
            s.misframed = found.part;
            s.entry_len = (uint32_t)found.record.len;
        }
    }
    txnlog_file_close(&f);
    return s;
}

/* The count keeps a miscopied command from overwriting the txn itself. */
static char *advise_reframing(int64_t offset, const struct survey *s, const char *word)
{
    uint32_t len = s->entry_len;
    bool is_length = s->misframed == MISFRAMED_LENGTH;
    int count = is_length ? (int)sizeof(len) : 1;
    int64_t seek = offset + TXNLOG_RECORD_HEAD_BYTES + (is_length ? -count : (int64_t)len);
    char *bytes = is_length ? xasprintf("'\\%03o\\%03o\\%03o\\%03o'", len >> 24, len >> 16 & 0xff,
                                        len >> 8 & 0xff, len & 0xff)
                            : xasprintf("%c", TXNLOG_END_MARK);
    char *advice = xasprintf("The checksum shows that only the record's %s is damaged. Repair it, "
                             "which loses no txn, with `printf %s | dd of=%s bs=1 seek=%" PRId64
                             " count=%d conv=notrunc`",
                             is_length ? "length" : "end mark", bytes, word, seek, count);
    free(bytes);
    return advice;
}

/* Returns true if the snapshot contains the file's last txn, and any next file continues the
 * snapshot. If the last record is the damaged one, only its predecessor tells its zxid. */
static bool is_whole_file_covered(const struct txnlog_damage *d, const struct survey *s)
{
    int64_t next_zxid = d->next_file_zxid;
    if (next_zxid > d->snapshot_zxid && !txnlog_is_next_zxid(d->snapshot_zxid, next_zxid)) {
        return false;
    }
    return s->is_last ? next_zxid > 0 && d->previous_zxid > 0 && d->previous_zxid < d->snapshot_zxid
                      : s->rest.ends_file && s->rest.newest_zxid <= d->snapshot_zxid;
}

/* `txnlog chop` ends a file at its first damage, and would so lose the txns between two. */
static char *make_cut_command(const struct txnlog_damage *d, const char *word)
{
    return d->follows_damage ? xasprintf("truncate -s %" PRId64 " %s", d->offset, word)
                             : xasprintf("zkserver txnlog chop -z 0x%" PRIx64 " %s",
                                         (uint64_t)d->previous_zxid, word);
}

static char *advise_harmless_chop(const struct txnlog_damage *d, const char *start,
                                  const char *word)
{
    char *command = make_cut_command(d, word);
    char *advice = xasprintf("%s off the damage, which loses no write, with `%s`", start, command);
    free(command);
    return advice;
}

/* Returns NULL if every repair loses txns. `word` is the file's path, quoted for the shell. */
static char *advise_lossless(const struct txnlog_damage *d, const struct survey *s,
                             const char *word)
{
    if (d->offset == 0 &&
        (s->next.offset == TXNLOG_HEADER_BYTES || s->misframed != MISFRAMED_NONE)) {
        return xasprintf("Repair the header, which loses no txn, with `printf ZKLG | dd of=%s "
                         "conv=notrunc`. " MOVE_FOREIGN,
                         word);
    }
    if (s->misframed != MISFRAMED_NONE) {
        return advise_reframing(d->offset, s, word);
    }
    if (d->offset > 0 && s->is_bad && d->next_file_zxid == d->previous_zxid + 1) {
        return advise_harmless_chop(
            d, "The next log file begins with the next txn. Keep that file, and cut", word);
    }
    if (!is_whole_file_covered(d, s)) {
        return NULL;
    }
    if (d->next_file_zxid > 0) {
        /* An earlier file that stayed would hide the gap from a leader, if an epoch follows it. */
        return xstrdup(COVERED
                       "Move this file and all earlier log files away, which loses no write");
    }
    /* The last log must stay, or the server would take Apache's data for a missing dataLogDir. */
    return d->offset > 0 ? advise_harmless_chop(d, COVERED "Cut", word) : NULL;
}

/* Returns the advice without its last words, "the later log files away". */
static char *advise_giving_up(const struct txnlog_damage *d, const struct survey *s,
                              const char *word)
{
    if (d->offset == 0) {
        return xasprintf(IF_NO_COPY GIVE_UP ": save the output of `zkserver txnlog dump "
                                            "--skip-damage %s`, and move this file and",
                         word);
    }
    if (!s->is_bad && s->next.offset == 0) {
        return xasprintf(IF_NO_COPY "first print what is left of the damaged txn with `zkserver "
                                    "txnlog dump --skip-damage %s`. Then " GIVE_UP ": move",
                         word);
    }
    char *command = make_cut_command(d, word);
    char *advice =
        xasprintf(IF_NO_COPY "first print the file's later valid txns with `zkserver txnlog dump "
                             "--skip-damage %s`. %s. %sThen " GIVE_UP " with: %s, and move",
                  word,
                  d->follows_damage ? "Copy the file to another directory"
                                    : "They also stay in the original file, which chop keeps",
                  d->previous_zxid == 0 && !d->follows_damage
                      ? "The first record is damaged, so chop empties only this file. "
                      : "",
                  command);
    free(command);
    return advice;
}

/* Returns a sentence that says what giving up costs, or an empty string if that is only damage. */
static char *describe_loss(const struct txnlog_damage *d, const struct survey *s)
{
    int64_t count = s->rest.needed + count_in_later_files(d);
    return count == 0 ? xstrdup("")
                      : xasprintf("Ending the log at the damage would give up %" PRId64
                                  " valid txn%s that the snapshot lacks. ",
                                  count, count == 1 ? "" : "s");
}

static char *advise_lossy(const struct txnlog_damage *d, const struct survey *s, const char *word)
{
    if (d->offset == 0 && s->next.offset == 0) {
        return xstrdup(PUT_BACK MOVE_FOREIGN ", or if you give up its txns");
    }
    char *loss = describe_loss(d, s);
    char *start = advise_giving_up(d, s, word);
    char *advice = d->later_count > 0
                       ? xasprintf("%s%s the later log files away, beginning with %s. Keep them: "
                                   "`zkserver txnlog dump --skip-damage` prints their writes, "
                                   "which you must repeat by hand",
                                   loss, start, d->later_files[0].name)
                       : xasprintf("%s%s the later log files away", loss, start);
    free(start);
    free(loss);
    return advice;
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
    char *text = xasprintf("Damage in %s, at offset %" PRId64 ", hides earlier txns. %s",
                           damage->path, damage->offset, advice);
    free(advice);
    return text;
}
