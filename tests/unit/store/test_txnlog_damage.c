/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what recovery keeps of a damaged log, what it advises, and what readers report. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/log_tap.h"
#include "common/prng.h"
#include "common/xalloc.h"
#include "server/store/recovery.h"
#include "server/store/txnlog_end.h"
#include "server/store/txnlog_file.h"
#include "server/store/txnlog_survey.h"
#include "server/store/txnlog_truncate.h"
#include "tests/lib/log_fixture.h"

#define DIR "/d/version-2"
#define LOG DIR "/log.1"

enum { SECTOR_BYTES = 512, IN_ENTRY = 60, SEEDS = 3000, RECORDS_MAX = 40 };

static const int64_t epoch_2 = INT64_C(2) << 32;

/* ---- helpers --------------------------------------------------------------------------------- */

struct start {
    int rc;
    int64_t zxid;
    char warnings[4096];
};

static void collect_warning(void *arg, enum log_level level, const char *text)
{
    struct start *s = arg;
    size_t len = strlen(s->warnings);
    if (level == LOG_WARN) {
        snprintf(s->warnings + len, sizeof(s->warnings) - len, "%s\n", text);
    }
}

static struct start start_on(const struct fsops *fs)
{
    const struct recovery_options options = {
        .data_dir = "/d",
        .log_dir = "/d",
        .frame_bytes_max = FIXTURE_ENTRY_MAX / 2,
    };
    struct start s = { 0 };
    struct recovery out;
    log_set_tap(collect_warning, &s);
    s.rc = recovery_run(fs, &options, &out);
    log_set_tap(NULL, NULL);
    s.zxid = out.last_zxid;
    recovery_fini(&out);
    return s;
}

static struct start start(struct fake_fs *f)
{
    return start_on(fake_fs_ops(f));
}

/* Sets *state to a disk with an empty database. */
static int setup(void **state)
{
    fixture_setup(state);
    return start(*state).rc;
}

static size_t record_at(struct fake_fs *f, const char *path, size_t index)
{
    size_t len;
    const uint8_t *data = fake_fs_get(f, path, &len);
    size_t offset = TXNLOG_HEADER_BYTES;
    for (size_t i = 0; i < index; i++) {
        offset += TXNLOG_RECORD_EXTRA_BYTES + ((size_t)data[offset + 10] << 8 | data[offset + 11]);
    }
    return offset;
}

static void zero(struct fake_fs *f, const char *path, size_t start, size_t end)
{
    for (size_t at = start; at < end && at < fixture_size(f, path); at++) {
        fixture_poke(f, path, at, 0);
    }
}

static size_t sector_end(size_t offset)
{
    return (offset / SECTOR_BYTES + 1) * SECTOR_BYTES;
}

struct copies {
    size_t count;
    char paths[2][64];
};

static void collect_copy(void *arg, const char *name)
{
    struct copies *c = arg;
    if (strncmp(name, "damaged", strlen("damaged")) == 0) {
        assert_true(c->count < 2);
        snprintf(c->paths[c->count++], sizeof(c->paths[0]), DIR "/%s", name);
    }
}

static struct copies find_copies(struct fake_fs *f)
{
    struct copies c = { 0 };
    const struct fsops *fs = fake_fs_ops(f);
    assert_int_equal(fs->list_dir(fs->ctx, DIR, collect_copy, &c), 0);
    return c;
}

static void assert_has(const char *text, const char *part)
{
    if (!strstr(text, part)) {
        fail_msg("\"%s\" is not in: %s", part, text);
    }
}

/* ---- random damage --------------------------------------------------------------------------- */

/* The newest log file of a random run. */
struct sample {
    const char *path;
    int64_t previous_zxid; /* the last one of the file before it */
    uint8_t *bytes; /* owned; the content after the damage */
    size_t len;
    size_t ends[RECORDS_MAX + 1]; /* where the header and each record ended before the damage */
    size_t count;                 /* of records */
};

static struct sample write_sample(struct fake_fs *f, struct prng *random)
{
    int64_t last = prng_below(random, 2) ? 5 : 0;
    struct sample s = { .path = last ? DIR "/log.6" : LOG,
                        .previous_zxid = last,
                        .ends = { TXNLOG_HEADER_BYTES },
                        .count = 1 + prng_below(random, RECORDS_MAX) };
    if (last > 0) {
        fixture_write_log(f, DIR, 1, last);
    }
    const struct txnlog_options options = { .force_sync = true,
                                            .prealloc_bytes = prng_below(random, 2) ? 8192 : 0 };
    struct txnlog *log = txnlog_new(fake_fs_ops(f), DIR, &options, last);
    for (size_t i = 1; i <= s.count; i++) {
        struct buf entry = BUF_EMPTY;
        fixture_entry(&entry, ++last, prng_below(random, prng_below(random, 4) ? 40 : 1500));
        assert_int_equal(txnlog_append(log, last, buf_head(&entry), buf_readable(&entry)), 0);
        s.ends[i] = s.ends[i - 1] + TXNLOG_RECORD_EXTRA_BYTES + buf_readable(&entry);
        buf_fini(&entry);
    }
    assert_int_equal(txnlog_commit(log), 0);
    txnlog_free(log);
    const uint8_t *bytes = fake_fs_get(f, s.path, &s.len);
    s.bytes = xmemdup(bytes, s.len);
    return s;
}

/* Damages one place, preferably near the start of a record and near the end of the log. */
static void damage_sample(struct sample *s, struct prng *random)
{
    size_t back = prng_below(random, prng_below(random, 2) ? 2 : s->count) % s->count;
    size_t record = s->ends[s->count - 1 - back];
    size_t span = s->ends[s->count - back] - record;
    size_t at = record + prng_below(random, prng_below(random, 2) ? 12 : span);
    size_t end = sector_end(at) < s->len ? sector_end(at) : s->len;
    size_t sector = at - at % SECTOR_BYTES;
    switch (prng_below(random, 5)) {
    case 0:
        s->bytes[at] ^= (uint8_t)(1U << prng_below(random, 8));
        break;
    case 1:
        memset(s->bytes + sector, 0, end - sector);
        break;
    case 2:
        memset(s->bytes + record, 0, end - record);
        break;
    case 3:
        memset(s->bytes + record, 0, TXNLOG_RECORD_HEAD_BYTES);
        break;
    default:
        for (size_t i = sector; i < end; i++) {
            s->bytes[i] = (uint8_t)prng_next(random);
        }
    }
}

/* Ends the content at a random byte, as a crash during a write does. */
static void interrupt_sample(struct sample *s, struct prng *random)
{
    size_t start = prng_below(random, 2) ? s->ends[s->count - 1] : 0;
    size_t at = start + prng_below(random, s->ends[s->count] - start + 1);
    memset(s->bytes + at, 0, s->len - at);
    s->len = prng_below(random, 2) || at < TXNLOG_HEADER_BYTES ? at : s->len;
}

/* Returns true if the bytes from start to end are less than one of the records that were written. */
static bool is_part_of_one_record(const struct sample *s, size_t start, size_t end)
{
    for (size_t i = 0; i < s->count; i++) {
        if (s->ends[i] == start) {
            return end < s->ends[i + 1];
        }
    }
    return end <= start + TXNLOG_RECORD_HEAD_BYTES;
}

/* Checks what a successful start has done with the bytes after the last txn that it recovered.
 * Returns true if there is a copy. */
static bool check_kept(struct fake_fs *f, const struct sample *s, const struct start *got)
{
    size_t start = s->ends[got->zxid > s->previous_zxid ? got->zxid - s->previous_zxid : 0];
    size_t end = s->len;
    while (end > start && s->bytes[end - 1] == 0) {
        end--;
    }
    struct copies copies = find_copies(f);
    if (copies.count == 0) {
        assert_true(end <= start || is_part_of_one_record(s, start, end));
        assert_null(strstr(got->warnings, "lost"));
        return false;
    }
    size_t len;
    const uint8_t *copy = fake_fs_get(f, copies.paths[0], &len);
    assert_int_equal(copies.count, 1);
    assert_int_equal(len, TXNLOG_HEADER_BYTES + end - start);
    assert_memory_equal(copy + TXNLOG_HEADER_BYTES, s->bytes + start, end - start);
    assert_has(got->warnings, "truncating the log there");
    assert_has(got->warnings, copies.paths[0]);
    return true;
}

static void test_random_damage_is_refused_or_kept(void **state)
{
    (void)state;
    size_t kept = 0;
    size_t refused = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        void *f;
        struct prng random;
        prng_init(&random, seed);
        assert_int_equal(setup(&f), 0);
        struct sample s = write_sample(f, &random);
        bool is_damaged = seed % 4 != 0;
        if (is_damaged) {
            damage_sample(&s, &random);
        }
        if (!is_damaged || prng_below(&random, 3) == 0) {
            interrupt_sample(&s, &random);
        }
        fake_fs_put(f, s.path, s.bytes, s.len);
        struct fixture_read readable = fixture_read_log(f, DIR, 0);
        struct start got = start(f);
        assert_int_equal(got.rc, readable.rc);
        assert_true(got.rc == 0 || is_damaged);
        if (got.rc == 0) {
            assert_int_equal(got.zxid, readable.last_zxid);
            fake_fs_crash(f, 0);
            bool has_copy = check_kept(f, &s, &got);
            assert_true(is_damaged || !has_copy);
            assert_string_equal(start(f).warnings, "");
            kept += has_copy;
        } else {
            size_t len;
            assert_memory_equal(fake_fs_get(f, s.path, &len), s.bytes, s.len);
            assert_int_equal(len, s.len);
            refused++;
        }
        free(s.bytes);
        fixture_teardown(&f);
    }
    assert_true(kept > SEEDS / 10 && refused > SEEDS / 10);
}

/* ---- damage that a snapshot covers ----------------------------------------------------------- */

/* Returns the number of txns that a server with a snapshot of zxid reads, or -errno. */
static int count_after(struct fake_fs *f, int64_t zxid)
{
    struct txnlog_reader *reader;
    struct txnlog_entry entry;
    int count = 0;
    int rc = txnlog_reader_resume(fake_fs_ops(f), DIR, zxid, FIXTURE_ENTRY_MAX, &reader);
    assert_int_equal(rc, 0);
    while ((rc = txnlog_reader_next(reader, &entry)) == 1) {
        assert_true(txnlog_is_next_zxid(zxid, entry.zxid));
        zxid = entry.zxid;
        count++;
    }
    txnlog_reader_close(reader);
    return rc < 0 ? rc : count;
}

static void test_L4_random_damage_that_a_snapshot_covers_costs_nothing(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        void *f;
        struct prng random;
        prng_init(&random, seed);
        assert_int_equal(setup(&f), 0);
        struct sample s = write_sample(f, &random);
        uint8_t *intact = xmemdup(s.bytes, s.len);
        for (uint64_t i = 0; i <= seed % 3; i++) {
            damage_sample(&s, &random);
        }
        fake_fs_put(f, s.path, s.bytes, s.len);
        int64_t last = s.previous_zxid + (int64_t)s.count;
        int later = seed % 2 ? 3 : 0;
        if (later > 0) {
            fixture_write_log(f, DIR, last + 1, last + later);
        }
        for (size_t i = 1; i <= s.count; i++) {
            int got = count_after(f, s.previous_zxid + (int64_t)i);
            bool has_all = got == (int)(s.count - i) + later;
            size_t at = s.ends[i];
            if (has_all) {
                assert_memory_equal(intact + at, s.bytes + at, s.ends[s.count] - at);
            } else if (i == s.count && memcmp(intact, s.bytes, TXNLOG_HEADER_BYTES) != 0) {
                assert_int_equal(got, -EBADMSG); /* nothing shows that the file is a log */
            } else {
                assert_memory_not_equal(intact + at, s.bytes + at, s.len - at);
            }
        }
        free(intact);
        free(s.bytes);
        fixture_teardown(&f);
    }
}

static void test_L4_the_last_txns_of_an_epoch_are_skipped_only_if_covered(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 5);
    fixture_write_log(f, DIR, epoch_2 + 1, epoch_2 + 2);
    for (size_t at = record_at(f, LOG, 4); at < fixture_size(f, LOG); at++) {
        fixture_flip(f, LOG, at);
        assert_int_equal(count_after(f, 5), 2);
        assert_int_equal(count_after(f, 4), -EBADMSG);
        fixture_flip(f, LOG, at);
    }
    fixture_flip(f, LOG, record_at(f, LOG, 3) + IN_ENTRY);
    fixture_flip(f, LOG, record_at(f, LOG, 4) + IN_ENTRY);
    assert_int_equal(count_after(f, 5), 2);
    assert_int_equal(count_after(f, 4), -EBADMSG);
}

static void test_S10_a_log_is_cut_after_covered_damage(void **state)
{
    struct fake_fs *f = *state;
    int64_t last;
    fixture_write_log(f, DIR, 1, 40);
    zero(f, LOG, SECTOR_BYTES, 2 * (size_t)SECTOR_BYTES);
    assert_int_equal(txnlog_truncate(fake_fs_ops(f), DIR, 30, FIXTURE_ENTRY_MAX), 0);
    assert_int_equal(txnlog_find_last(fake_fs_ops(f), DIR, FIXTURE_ENTRY_MAX, &last), 0);
    assert_int_equal(last, 30);
}

/* ---- copies ---------------------------------------------------------------------------------- */

/* Writes 40 txns, and zeroes the rest of the sector in which the seventh begins. */
static void write_log_with_zeros(struct fake_fs *f)
{
    fixture_write_log(f, DIR, 1, 40);
    size_t at = record_at(f, LOG, 6);
    zero(f, LOG, at, sector_end(at));
}

static void test_last_record_with_a_zeroed_head_is_kept(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 9);
    size_t at = record_at(f, LOG, 8);
    zero(f, LOG, at, at + TXNLOG_RECORD_HEAD_BYTES);
    assert_has(start(f).warnings, "after zxid 0x8; truncating the log there");
    assert_int_equal(find_copies(f).count, 1);
    assert_string_equal(start(f).warnings, "");
}

static void test_zeros_before_a_file_without_a_whole_record_are_noticed(void **state)
{
    struct fake_fs *f = *state;
    write_log_with_zeros(f);
    fixture_write_log(f, DIR, 41, 41);
    fixture_cut(f, DIR "/log.29", TXNLOG_HEADER_BYTES + IN_ENTRY);
    assert_has(start(f).warnings, "after zxid 0x6, and valid txns follow the damage");
    assert_int_equal(find_copies(f).count, 1);
    assert_string_equal(start(f).warnings, "");
}

static void test_repeated_start_makes_no_second_copy(void **state)
{
    for (int round = 0; round < 2; round++) {
        write_log_with_zeros(*state);
        assert_has(start(*state).warnings, "after zxid 0x6, and valid txns follow the damage");
        fake_fs_remove(*state, LOG);
    }
    assert_int_equal(find_copies(*state).count, 1);
}

static void test_power_failure_at_any_step_keeps_the_bytes(void **state)
{
    (void)state;
    bool has_failed = true;
    for (uint64_t nth = 1; has_failed; nth++) {
        void *f;
        assert_int_equal(setup(&f), 0);
        write_log_with_zeros(f);
        fake_fs_fail_change_at(f, nth, EIO);
        start(f);
        has_failed = fake_fs_has_failed(f);
        fake_fs_fail_change_at(f, 0, 0);
        fake_fs_crash(f, nth);
        assert_int_equal(start(f).zxid, 6);
        /* A truncation that the power failure has torn leads to a second, shorter copy. */
        struct copies copies = find_copies(f);
        bool has_last_txn = false;
        for (size_t i = 0; i < copies.count; i++) {
            size_t len;
            const uint8_t *copy = fake_fs_get(f, copies.paths[i], &len);
            has_last_txn = has_last_txn || memmem(copy, len, "/n28", 4);
        }
        assert_true(has_last_txn);
        fixture_teardown(&f);
    }
}

static int little_space(void *ctx, const char *path, struct fs_space *space)
{
    (void)ctx;
    (void)path;
    *space = (struct fs_space){ .total_bytes = 1 << 20, .free_bytes = 20000 };
    return 0;
}

static void test_copy_takes_at_most_a_tenth_of_the_free_space(void **state)
{
    struct fake_fs *f = *state;
    struct fsops fs = *fake_fs_ops(f);
    fs.space = little_space;
    write_log_with_zeros(f);
    size_t size = fixture_size(f, LOG);
    assert_has(start_on(&fs).warnings, "No copy was kept: the disk is too full");
    assert_int_equal(fixture_size(f, LOG), size); /* zeros need not be cut off */
    zero(f, LOG, SECTOR_BYTES, 2 * (size_t)SECTOR_BYTES);
    assert_int_equal(start_on(&fs).zxid, 5);
    assert_int_equal(fixture_size(f, LOG), record_at(f, LOG, 5));
    assert_int_equal(find_copies(f).count, 0);
    fixture_flip(f, LOG, record_at(f, LOG, 4) + IN_ENTRY);
    assert_int_equal(start_on(&fs).zxid, 4);
    assert_int_equal(find_copies(f).count, 1);
}

/* ---- advice ---------------------------------------------------------------------------------- */

static void assert_advice(struct fake_fs *f, int64_t snapshot_zxid, const char *part)
{
    struct fixture_read got = fixture_read_log(f, DIR, snapshot_zxid);
    assert_int_not_equal(got.rc, 0);
    assert_has(got.text, part);
}

static void test_advice_for_a_header(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 9);
    fixture_flip(f, LOG, 0);
    assert_advice(f, 0, "`printf ZKLG | dd of=" LOG " conv=notrunc`");
    zero(f, LOG, 0, TXNLOG_HEADER_BYTES);
    assert_advice(f, 0, "`printf ZKLG");
    fixture_flip(f, LOG, TXNLOG_HEADER_BYTES + IN_ENTRY);
    assert_advice(f, 0, "move this file and the later log files away");
    assert_advice(f, 1, "would give up 8 valid txns that the snapshot lacks");
}

static void test_advice_counts_the_txns_that_a_chop_gives_up(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 9);
    fixture_flip(f, LOG, record_at(f, LOG, 4) + IN_ENTRY);
    assert_advice(f, 4, "chop -z 0x4 " LOG ", and move the later log files away");
    assert_advice(f, 0, "would give up 4 valid txns that");
    assert_advice(f, 8, "would give up 1 valid txn that");
    fixture_flip(f, LOG, record_at(f, LOG, 6) + IN_ENTRY);
    fixture_write_log(f, DIR, 9, 12); /* repeats txn 9 */
    fixture_write_log(f, DIR, epoch_2 + 1, epoch_2 + 2);
    assert_advice(f, 0, "would give up 8 valid txns that");
}

static void test_advice_counts_a_last_file_whose_first_sector_is_zeroed(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 5);
    fixture_write_log(f, DIR, 6, 15);
    fixture_flip(f, LOG, record_at(f, LOG, 3) + IN_ENTRY);
    zero(f, DIR "/log.6", 0, SECTOR_BYTES);
    assert_advice(f, 0, "would give up 5 valid txns that");
    assert_advice(f, 0, "beginning with log.6. Keep them");
}

static void test_advice_uses_a_snapshot_only_if_it_has_the_whole_file(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 9);
    fixture_flip(f, LOG, record_at(f, LOG, 4) + IN_ENTRY);
    assert_advice(f, 9, "which loses no write, with `zkserver txnlog chop -z 0x4 ");
    assert_advice(f, 8, "give up every txn after the damage");
    fixture_write_log(f, DIR, epoch_2 + 1, epoch_2 + 2);
    assert_advice(f, 9, "Move this file and all earlier log files away, which loses no write");
    fixture_flip(f, LOG, record_at(f, LOG, 8) + IN_ENTRY);
    assert_advice(f, 8, "give up every txn after the damage");
}

static void test_S8_advice_leaves_no_gap_before_an_epoch(void **state)
{
    struct fake_fs *f = *state;
    struct txnlog *log = txnlog_new(fake_fs_ops(f), DIR, &fixture_log_options, 0);
    const int64_t zxids[] = { 1, 2, 3, epoch_2 + 1, epoch_2 + 2 };
    for (size_t i = 0; i < sizeof(zxids) / sizeof(zxids[0]); i++) {
        assert_int_equal(fixture_append(log, zxids[i]), 0);
    }
    assert_int_equal(txnlog_roll(log), 0);
    txnlog_free(log);
    fixture_flip(f, LOG, record_at(f, LOG, 2) + IN_ENTRY);
    assert_advice(f, epoch_2 + 1, "chop -z 0x2 ");
}

static void test_advice_keeps_a_next_file_that_has_the_next_txn(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 5);
    fixture_write_log(f, DIR, 5, 9);
    fixture_flip(f, LOG, record_at(f, LOG, 4) + IN_ENTRY);
    assert_advice(f, 0, "which loses no write, with `zkserver txnlog chop -z 0x4 " LOG "`");
}

static void test_advice_for_a_shortened_file_has_no_chop(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 5);
    fixture_write_log(f, DIR, 6, 9);
    fixture_cut(f, LOG, record_at(f, LOG, 4) + IN_ENTRY);
    assert_advice(f, 0, "after the damage: move the later log files away, beginning with log.6");
}

enum { AT_CHECKSUM_END = 7, AT_LENGTH = 8 };

/* Flips one byte of log.1 for the time of the check. */
static void assert_advice_on_flip(struct fake_fs *f, size_t offset, const char *part)
{
    fixture_flip(f, LOG, offset);
    assert_advice(f, 0, part);
    fixture_flip(f, LOG, offset);
}

static void test_advice_restores_a_length_or_an_end_mark(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 5);
    fixture_write_log(f, DIR, 6, 9);
    for (size_t i = 0; i < 5; i++) {
        size_t at = record_at(f, LOG, i);
        size_t mark = record_at(f, LOG, i + 1) - 1;
        char *length_repair =
            xasprintf("`printf '\\000\\000\\000\\125' | dd of=" LOG " bs=1 seek=%zu count=4 ",
                      at + AT_LENGTH);
        char *mark_repair = xasprintf("`printf B | dd of=" LOG " bs=1 seek=%zu count=1 ", mark);
        for (size_t byte = AT_LENGTH; byte < TXNLOG_RECORD_HEAD_BYTES; byte++) {
            assert_advice_on_flip(f, at + byte, length_repair);
        }
        assert_advice_on_flip(f, mark, mark_repair);
        zero(f, LOG, mark, mark + 1);
        assert_advice(f, 0, mark_repair);
        fixture_poke(f, LOG, mark, TXNLOG_END_MARK);
        free(mark_repair);
        free(length_repair);
    }
}

static void test_advice_does_not_trust_a_bad_checksum(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 9);
    size_t at = record_at(f, LOG, 4);
    size_t mark = record_at(f, LOG, 5) - 1;
    assert_advice_on_flip(f, TXNLOG_HEADER_BYTES + IN_ENTRY, "is damaged, so chop empties only");
    fixture_flip(f, LOG, at + AT_CHECKSUM_END);
    assert_advice(f, 0, "`zkserver txnlog dump --skip-damage " LOG "`. They also stay in");
    assert_advice_on_flip(f, at + AT_LENGTH, "chop -z 0x4 ");
    assert_advice_on_flip(f, mark, "chop -z 0x4 ");
}

static void test_covered_last_txn_of_an_epoch_costs_no_later_file(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 5);
    fixture_write_log(f, DIR, epoch_2 + 1, epoch_2 + 2);
    fixture_flip(f, LOG, record_at(f, LOG, 4) + IN_ENTRY);
    assert_advice(f, 5, "Move this file and all earlier log files away, which loses no write");
    assert_advice(f, 4, "give up every txn after the damage");
    fixture_flip(f, LOG, record_at(f, LOG, 3) + IN_ENTRY);
    assert_advice(f, 4, "give up every txn after the damage");
    assert_advice(f, 4, "Keep them: `zkserver txnlog dump --skip-damage` prints their writes");
}

/* Without its end mark, the write of txn 5 was cut off, and the next epoch may have begun without
 * it. Other damage shows that the write was once complete. */
static void test_advice_restores_only_a_complete_last_write_of_an_epoch(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 5);
    fixture_write_log(f, DIR, epoch_2 + 1, epoch_2 + 2);
    size_t mark = record_at(f, LOG, 5) - 1;
    assert_advice_on_flip(f, record_at(f, LOG, 4) + AT_LENGTH + 1, "the record's length");
    assert_advice_on_flip(f, mark, "the record's end mark");
    zero(f, LOG, mark, mark + 1);
    assert_advice(f, 0, "dump --skip-damage " LOG "`. Then give up every txn after the damage");
}

static void test_advice_repairs_adjacent_faults_one_by_one(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 9);
    const struct {
        size_t offset;
        const char *advice;
    } faults[] = {
        { 0, "Repair the header" },
        { TXNLOG_HEADER_BYTES + AT_LENGTH, "the record's length" },
        { record_at(f, LOG, 1) + AT_LENGTH + 3, "the record's length" },
        { record_at(f, LOG, 3) - 1, "the record's end mark" },
        { record_at(f, LOG, 4) - 1, "the record's end mark" },
        { record_at(f, LOG, 4) + IN_ENTRY, "chop -z 0x4 " },
    };
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        fixture_flip(f, LOG, faults[i].offset);
    }
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        assert_advice(f, 0, faults[i].advice);
        fixture_flip(f, LOG, faults[i].offset);
    }
}

static void test_advice_begins_with_the_earlier_of_two_damaged_files(void **state)
{
    struct fake_fs *f = *state;
    write_log_with_zeros(f);
    fixture_write_log(f, DIR, 41, 45);
    fixture_flip(f, DIR "/log.29", TXNLOG_HEADER_BYTES + IN_ENTRY);
    assert_advice(f, 20, "chop -z 0x6 " LOG);
}

static void test_advice_finds_missing_txns_after_zeros(void **state)
{
    struct fake_fs *f = *state;
    write_log_with_zeros(f);
    fixture_write_log(f, DIR, 41, 45);
    assert_advice(f, 0, "chop -z 0x6 " LOG);
    assert_advice(f, 20, "would give up 25 valid txns");
}

/* The txns after the zeros were never acknowledged, and log.7, which replaced them, is missing. */
static void test_advice_does_not_revive_a_torn_batch(void **state)
{
    struct fake_fs *f = *state;
    write_log_with_zeros(f);
    fixture_write_log(f, DIR, 30, 45);
    assert_advice(f, 20, "Put back the missing log files");
}

/* ---- readers --------------------------------------------------------------------------------- */

static struct txnlog_end find_end(const struct fsops *fs)
{
    struct txnlog_end end;
    assert_int_equal(txnlog_end_find(fs, DIR, 0, FIXTURE_ENTRY_MAX, &end), 0);
    return end;
}

static bool hides_txns(struct fake_fs *f, int64_t zxid)
{
    const struct fsops *fs = fake_fs_ops(f);
    return txnlog_end_hides_txns(fs, DIR, FIXTURE_ENTRY_MAX, find_end(fs), zxid);
}

static void test_end_tells_damage_from_an_unfinished_write(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 40);
    fixture_cut(f, LOG, record_at(f, LOG, 39) + IN_ENTRY);
    assert_false(hides_txns(f, 39));
    zero(f, LOG, SECTOR_BYTES, 2 * (size_t)SECTOR_BYTES);
    assert_int_equal(find_end(fake_fs_ops(f)).state, TXNLOG_END_CUT);
    fixture_flip(f, LOG, record_at(f, LOG, 2) + IN_ENTRY);
    fixture_flip(f, LOG, SECTOR_BYTES);
    assert_int_equal(find_end(fake_fs_ops(f)).state, TXNLOG_END_REFUSED);
    assert_false(hides_txns(f, 1));
    assert_true(hides_txns(f, 2));
    assert_true(hides_txns(f, 38));
    assert_false(hides_txns(f, 39));
}

static void test_end_is_in_the_previous_file_if_the_last_has_no_valid_record(void **state)
{
    struct fake_fs *f = *state;
    fixture_write_log(f, DIR, 1, 5);
    fixture_write_log(f, DIR, 6, 6);
    fixture_flip(f, DIR "/log.6", TXNLOG_HEADER_BYTES + IN_ENTRY);
    assert_int_equal(find_end(fake_fs_ops(f)).zxid, 5);
    assert_true(hides_txns(f, 5));
    fixture_cut(f, DIR "/log.6", TXNLOG_HEADER_BYTES + IN_ENTRY);
    assert_int_equal(find_end(fake_fs_ops(f)).zxid, 5);
    assert_false(hides_txns(f, 5));
}

/* The number of reads that see a byte of the third record before a server has written it. */
static int early_reads;

static ssize_t read_early(void *ctx, int fd, void *dst, size_t len, int64_t offset)
{
    ssize_t got = fake_fs_ops(ctx)->pread(ctx, fd, dst, len, offset);
    uint8_t *path = got > 0 ? memmem(dst, (size_t)got, "/n3", 3) : NULL;
    if (path && early_reads > 0) {
        early_reads--;
        *path = 0;
    }
    return got;
}

static void test_record_that_is_being_written_is_no_damage(void **state)
{
    struct fake_fs *f = *state;
    struct fsops fs = *fake_fs_ops(f);
    fs.pread = read_early;
    fixture_write_log(f, DIR, 1, 5);
    early_reads = 2; /* a reader looks at the newest file once before it reads the txns */
    struct txnlog_end end = find_end(&fs);
    assert_int_equal(end.state, TXNLOG_END_INTACT);
    assert_int_equal(end.zxid, 5);

    struct txnlog_file file;
    struct txnlog_record record;
    struct txnlog_next next;
    early_reads = 1;
    assert_int_equal(txnlog_file_open(&fs, LOG, FIXTURE_ENTRY_MAX, &file), 0);
    int64_t offset = (int64_t)record_at(f, LOG, 2);
    assert_int_equal(txnlog_survey(&file, offset, 2, &record, &next), 0);
    assert_int_equal(early_reads, 0);
    assert_int_equal(record.state, RECORD_OK);
    assert_int_equal(next.offset, 0);
    txnlog_file_close(&file);
}

static void print_nothing(void (*print)(void *arg), void *arg)
{
    (void)print;
    (void)arg;
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, fixture_teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_damage_is_refused_or_kept),
        cmocka_unit_test(test_L4_random_damage_that_a_snapshot_covers_costs_nothing),
        T(test_L4_the_last_txns_of_an_epoch_are_skipped_only_if_covered),
        T(test_S10_a_log_is_cut_after_covered_damage),
        T(test_last_record_with_a_zeroed_head_is_kept),
        T(test_zeros_before_a_file_without_a_whole_record_are_noticed),
        T(test_repeated_start_makes_no_second_copy),
        cmocka_unit_test(test_power_failure_at_any_step_keeps_the_bytes),
        T(test_copy_takes_at_most_a_tenth_of_the_free_space),
        T(test_advice_for_a_header),
        T(test_advice_counts_the_txns_that_a_chop_gives_up),
        T(test_advice_counts_a_last_file_whose_first_sector_is_zeroed),
        T(test_advice_uses_a_snapshot_only_if_it_has_the_whole_file),
        T(test_S8_advice_leaves_no_gap_before_an_epoch),
        T(test_advice_keeps_a_next_file_that_has_the_next_txn),
        T(test_advice_for_a_shortened_file_has_no_chop),
        T(test_advice_restores_a_length_or_an_end_mark),
        T(test_advice_does_not_trust_a_bad_checksum),
        T(test_advice_restores_only_a_complete_last_write_of_an_epoch),
        T(test_advice_repairs_adjacent_faults_one_by_one),
        T(test_advice_begins_with_the_earlier_of_two_damaged_files),
        T(test_covered_last_txn_of_an_epoch_costs_no_later_file),
        T(test_advice_finds_missing_txns_after_zeros),
        T(test_advice_does_not_revive_a_torn_batch),
        T(test_end_tells_damage_from_an_unfinished_write),
        T(test_end_is_in_the_previous_file_if_the_last_has_no_valid_record),
        T(test_record_that_is_being_written_is_no_damage),
    };
    log_set_relay(print_nothing); /* the random test alone causes thousands of warnings */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
