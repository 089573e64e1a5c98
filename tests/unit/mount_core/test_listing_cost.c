/* SPDX-License-Identifier: Apache-2.0 */
/* Counts what `ls -l` costs the core: searches by path, and records in the takeover state. */
#include "fusefs/core/read/readahead.h"
#include "fusefs/core/read/readahead_window.h"
#include "fusefs/core/tree/listing.h"
#include "tests/unit/mount_world.h"

enum { FILES = 3000, NAME_SIZE = 8, BUFFER_BYTES = 4096, ENTRY_BYTES = 160 };

/* What a listing may spend on each of its requests, and on the directory. */
enum { OVERHEAD = FILES / 10 };

static const struct Stat root_stat = { .numChildren = FILES, .pzxid = 2, .cversion = FILES };
static const struct Stat file_stat = { .czxid = 2, .mzxid = 2, .pzxid = 2, .dataLength = 1 };

static struct record_log saved = { .grow = grow_log };
static size_t searches;
static size_t node_records;
static size_t transactions;

uint64_t __real_hash_bytes(const void *data, size_t len, uint64_t seed);
uint64_t __wrap_hash_bytes(const void *data, size_t len, uint64_t seed);
void __real_mount_step(struct core *c, const struct mount_event *ev, struct mount_actions *actions);
void __wrap_mount_step(struct core *c, const struct mount_event *ev, struct mount_actions *actions);

/* Only the table of paths uses that seed. */
uint64_t __wrap_hash_bytes(const void *data, size_t len, uint64_t seed)
{
    searches += core && seed == core->cache.table.seed && len > 1 && *(const char *)data == '/';
    return __real_hash_bytes(data, len, seed);
}

/* Saves after the same steps as the daemon. */
void __wrap_mount_step(struct core *c, const struct mount_event *ev, struct mount_actions *actions)
{
    __real_mount_step(c, ev, actions);
    if (actions->only_reads) {
        return;
    }
    struct record r;
    saved.len = 0;
    mount_save(c, &saved, false);
    transactions++;
    for (const uint8_t *at = saved.bytes; at && record_next(&at, saved.bytes + saved.len, &r);) {
        node_records += r.type == RECORD_NODE;
    }
}

static void serve_all(void)
{
    static char texts[FILES][NAME_SIZE];
    static char *names[FILES];
    for (struct zk_request *a; (a = next_question()) != NULL;) {
        bool is_root = strcmp(a->path, "/") == 0;
        for (int i = 0; is_root && i < FILES; i++) {
            snprintf(texts[i], NAME_SIZE, "f%d", i);
            names[i] = texts[i];
        }
        answer_request(
            a, &(struct zkc_result){ .stat = is_root ? &root_stat : &file_stat,
                                     .names = &(struct String_vector){ is_root * FILES, names },
                                     .acl = &ZOO_OPEN_ACL_UNSAFE,
                                     .has_no_children = !is_root,
                                     .value_len = -1 });
    }
}

static void perform(struct op op)
{
    call(op);
    serve_all();
    assert_int_equal(reply, 0);
}

static void list_root(void)
{
    searches = node_records = transactions = 0;
    perform((struct op){ .kind = OP_OPENDIR, .ino = FUSE_ROOT_ID, .has_file = true });
    struct op op = { .kind = OP_READDIRPLUS,
                     .ino = FUSE_ROOT_ID,
                     .has_file = true,
                     .file = replied.file,
                     .size = BUFFER_BYTES };
    do {
        perform(op);
        op.offset += (off_t)(replied.number / ENTRY_BYTES) + (op.offset == 0); /* no .zk */
    } while (replied.number > 0);
    op.kind = OP_RELEASEDIR;
    perform(op);
}

static void expect_lookups(uint64_t count)
{
    const struct inode *root = core->cache.table.root;
    for (size_t i = 0; i < FILES; i++) {
        const struct inode *inode =
            inode_find_child(&core->cache.table, root, root->dir.listing->names[i]);
        assert_int_equal(inode ? inode->nlookup : 0, count);
    }
}

static void expect_cheap_listings(void)
{
    list_root();
    /* A new inode is hashed once more, to insert it. */
    assert_in_range(searches, FILES, 2 * FILES + OVERHEAD);
    assert_in_range(node_records, FILES, 2 * FILES + OVERHEAD);
    assert_in_range(transactions, 1, OVERHEAD);
    expect_lookups(1);

    list_root();
    assert_in_range(searches, 0, OVERHEAD);
    assert_in_range(node_records, FILES, FILES + OVERHEAD);
    expect_lookups(2);

    node_records = 0;
    for (int round = 0; round < 4; round++) {
        now_ms += READAHEAD_IDLE_MS;
        pass_time();
        serve_all();
    }
    assert_int_equal(core->readahead->pinned_count, 0);
    assert_in_range(node_records, 0, OVERHEAD);
}

static void test_directory_that_is_known_completely(void **state)
{
    (void)state;
    expect_cheap_listings();
}

static void test_directory_of_too_many_files(void **state)
{
    (void)state;
    options.child_watches = 100;
    expect_cheap_listings();
}

static int set_up(void **state)
{
    has_cut_lists = true; /* checking every inode after each step would take minutes */
    core = NULL;
    return world_begin(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_directory_that_is_known_completely, set_up, world_end),
        cmocka_unit_test_setup_teardown(test_directory_of_too_many_files, set_up, world_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
