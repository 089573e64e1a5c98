/* SPDX-License-Identifier: Apache-2.0 */
/* Every short sequence of calls gives the result of one model, on every kind of file, with and without takeovers. */
#include "fusefs/core/file/handle.h"
#include "tests/unit/mount_znodes.h"

enum call { WRITE, WRITE_TOO_MUCH, TRUNCATE_0, TRUNCATE_1, TRUNCATE_TOO_FAR, FSYNC, CALL_COUNT };
enum file_kind { EXISTING, NEW, EXCLUSIVE, SCRATCH, UNLINKED };
enum { CALLS_MAX = 4, LINE_BYTES = 2 };

static const char *const call_names[] = { "write",      "write too much",   "truncate 0",
                                          "truncate 1", "truncate too far", "fsync" };
static const int open_flags[] = { O_TRUNC, O_APPEND, O_TRUNC | O_APPEND };

struct sequence {
    enum file_kind kind;
    int flags;
    bool has_takeovers;
    enum call calls[CALLS_MAX];
    int count;
};

/* ---- the model: the rules of docs/mount/semantics.md --------------------------------------------------------------- */

struct bytes {
    char data[ZNODE_BYTES_MAX];
    size_t len;
};

struct model {
    const struct sequence *sequence;
    struct bytes stored;
    struct bytes content; /* as the writer has made it */
    size_t offset;
    bool only_appends; /* since the last store */
    int error;
};

static void resize(struct bytes *b, size_t len)
{
    if (len > b->len) {
        memset(b->data + b->len, 0, len - b->len);
    }
    b->len = len;
}

static int model_write(struct model *m, const char *line)
{
    size_t at = m->sequence->flags & O_APPEND ? m->content.len : m->offset;
    if (at + LINE_BYTES > m->content.len) {
        resize(&m->content, at + LINE_BYTES);
    }
    memcpy(m->content.data + at, line, LINE_BYTES);
    m->offset += LINE_BYTES;
    if (m->only_appends) {
        m->error = 0;
    }
    return 0;
}

/* Of fsync and close. */
static int model_store(struct model *m)
{
    int err = m->error;
    if (!err) {
        m->stored = m->content;
        m->only_appends = m->sequence->flags & O_APPEND;
    } else if (m->only_appends) {
        m->content = m->stored;
        m->error = 0;
    }
    return err;
}

static int model_call(struct model *m, enum call c, const char *line)
{
    switch (c) {
    case WRITE:
        return model_write(m, line);
    case WRITE_TOO_MUCH:
        /* An unlinked file is never stored, so a failed write has nothing to prevent. */
        m->error = m->sequence->kind == UNLINKED ? 0 : EFBIG;
        return EFBIG;
    case TRUNCATE_0:
    case TRUNCATE_1:
        resize(&m->content, c == TRUNCATE_1);
        m->only_appends = false;
        m->error = c == TRUNCATE_0 ? 0 : m->error;
        return 0;
    case TRUNCATE_TOO_FAR:
        return EFBIG;
    default:
        return model_store(m);
    }
}

/* ---- the mount --------------------------------------------------------------------------------------------------------- */

static struct open_file open_kind(const struct sequence *s)
{
    int flags = O_RDWR | O_CREAT | s->flags;
    if (s->kind == EXISTING || s->kind == UNLINKED) {
        znode_put("/f", "");
    }
    if (s->kind == SCRATCH) {
        const struct open_file made = open_name("f~", O_WRONLY | O_CREAT | O_EXCL);
        assert_int_equal(close_file(&made), 0);
    }
    const struct open_file f =
        open_name(s->kind == SCRATCH ? "f~" : "f", s->kind == EXCLUSIVE ? flags | O_EXCL : flags);
    if (s->kind == UNLINKED) {
        assert_int_equal(
            perform((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" }), 0);
    }
    bool is_deferred = s->kind == NEW && s->flags != (O_TRUNC | O_APPEND);
    assert_int_equal(inode_find(&core->cache.table, f.ino)->memfile != NULL,
                     is_deferred || s->kind == SCRATCH || s->kind == UNLINKED);
    return f;
}

static int mount_call(struct open_file *f, enum call c, const char *line)
{
    switch (c) {
    case WRITE:
        return write_text(f, line);
    case WRITE_TOO_MUCH:
        return write_too_much(f);
    case TRUNCATE_0:
    case TRUNCATE_1:
        return truncate_file(f, c == TRUNCATE_1);
    case TRUNCATE_TOO_FAR:
        return truncate_file(f, ZNODE_BYTES_MAX);
    default:
        return perform(op_on(f, OP_FSYNC));
    }
}

static void expect(const struct sequence *s, bool holds, const char *what)
{
    if (holds) {
        return;
    }
    for (int i = 0; i < s->count; i++) {
        print_error("%s; ", call_names[s->calls[i]]);
    }
    fail_msg("flags %#o, takeovers %d: wrong %s", s->flags, s->has_takeovers, what);
}

static bool is_equal(const struct bytes *expected, const char *data, size_t len)
{
    return len == expected->len && memcmp(data, expected->data, len) == 0;
}

/* A file that was never stored may have no znode. */
static void expect_stored(const struct model *m, bool must_exist)
{
    const struct sequence *s = m->sequence;
    const struct znode *z = znode_find(s->kind == SCRATCH ? "/f~" : "/f");
    if (s->kind == UNLINKED) {
        expect(s, !z, "znode");
    } else if (z) {
        expect(s, is_equal(&m->stored, z->bytes, (size_t)z->stat.dataLength), "bytes");
    } else {
        expect(s, !must_exist && m->stored.len == 0, "absence");
    }
}

static void run(const struct sequence *s)
{
    /* An open that creates the znode has nothing to truncate. */
    bool truncates = (s->flags & O_TRUNC) && s->kind != NEW && s->kind != EXCLUSIVE;
    struct model m = { .sequence = s, .only_appends = (s->flags & O_APPEND) && !truncates };
    znodes_begin(NULL);
    struct open_file f = open_kind(s);
    for (int i = 0; i < s->count; i++) {
        const char line[] = { (char)('a' + i), '\n', '\0' };
        int err = mount_call(&f, s->calls[i], line);
        expect(s, err == model_call(&m, s->calls[i], line), call_names[s->calls[i]]);
        if (s->has_takeovers) {
            replace_daemon();
            set_connected(true);
            serve_all();
        }
        expect_stored(&m, s->calls[i] == FSYNC && !err);
        expect(s, handle_size(handle_from_fh(core, f.fi.fh)) == m.content.len, "size");
    }
    if (s->kind == UNLINKED) {
        size_t len = 0;
        const char *data = handle_read(handle_from_fh(core, f.fi.fh), 0, now_ms, &len);
        expect(s, is_equal(&m.content, data, len), "content");
    }
    int err = close_file(&f);
    expect(s, err == model_store(&m), "close");
    serve_timers();
    /* After a failed append, a scratch file stays in memory until it is changed again. */
    expect_stored(&m, !err && s->kind != SCRATCH);
    znodes_end(NULL);
}

static void run_all_from(struct sequence s)
{
    run(&s);
    for (enum call c = 0; s.count < CALLS_MAX - s.has_takeovers && c < CALL_COUNT; c++) {
        struct sequence longer = s;
        longer.calls[longer.count++] = c;
        run_all_from(longer);
    }
}

/* A failed write discards the open file's bytes and fails its close, unless the file is truncated
 * to 0 afterwards or is unlinked. An append works again after EFBIG. */
static void test_sequences(void **state)
{
    const enum file_kind *kind = *state;
    for (size_t i = 0; i < sizeof(open_flags) / sizeof(open_flags[0]); i++) {
        run_all_from((struct sequence){ .kind = *kind, .flags = open_flags[i] });
        run_all_from(
            (struct sequence){ .kind = *kind, .flags = open_flags[i], .has_takeovers = true });
    }
}

int main(void)
{
    static enum file_kind kinds[] = { EXISTING, NEW, EXCLUSIVE, SCRATCH, UNLINKED };
#define TEST(kind)                                                                                 \
    {                                                                                              \
        "test_sequences_on_" #kind, test_sequences, NULL, NULL, &kinds[kind]                       \
    }
    const struct CMUnitTest tests[] = {
        TEST(EXISTING), TEST(NEW), TEST(EXCLUSIVE), TEST(SCRATCH), TEST(UNLINKED),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
