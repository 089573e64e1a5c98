/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/mount_world.h"

#include <errno.h>
#include <fcntl.h>

#include "fusefs/core/tree/listing.h"

/* The core by its events and moves alone. */

static const struct Stat root_stat = { .czxid = 1, .mzxid = 1, .pzxid = 5, .numChildren = 1 };
static const struct Stat old = { .czxid = 5,
                                 .mzxid = 7,
                                 .pzxid = 5,
                                 .version = 2,
                                 .dataLength = 8 };
static const struct Stat made = { .czxid = 9,
                                  .mzxid = 9,
                                  .pzxid = 9,
                                  .ephemeralOwner = 1,
                                  .dataLength = 1 };
static uint64_t file; /* node id of /f, which has "old text" */

static uint64_t look_up(uint64_t dir, const char *name)
{
    call((struct op){ .kind = OP_LOOKUP, .ino = dir, .name = name });
    assert_int_equal(reply, 0);
    return replied.entry.ino;
}

/* The root is armed, and all is known of /f. */
static int set_up(void **state)
{
    world_begin(state);
    call((struct op){ .kind = OP_GETATTR, .ino = FUSE_ROOT_ID });
    answer_acl("acl /", &root_stat);
    answer_data("data /", &root_stat, NULL);
    answer_names("names /", &root_stat, "f");
    answer_stat("stat /f", &old);
    answer_acl("acl /f", &old);
    answer_names("names /f", &old, "");
    call((struct op){ .kind = OP_GETATTR, .ino = FUSE_ROOT_ID });
    answer_acl("acl /", &root_stat);
    file = look_up(FUSE_ROOT_ID, "f");
    return 0;
}

/* Returns what goes with operations on the open file. */
static struct fuse_file_info open_file(int flags)
{
    call((struct op){ .kind = OP_OPEN, .ino = file, .has_file = true, .file.flags = flags });
    if (reply == NO_REPLY) {
        answer_data("data /f", &old, "old text");
    }
    assert_int_equal(reply, 0);
    return replied.file;
}

static void call_on(enum op_kind kind, uint64_t ino, struct fuse_file_info fi, const char *bytes)
{
    call((struct op){ .kind = kind,
                      .ino = ino,
                      .has_file = true,
                      .file = fi,
                      .bytes = bytes,
                      .size = bytes ? strlen(bytes) : 100 });
}

static void call_create(uint64_t dir, const char *name)
{
    call((struct op){ .kind = OP_CREATE,
                      .ino = dir,
                      .name = name,
                      .flags = 0644,
                      .has_file = true,
                      .file.flags = O_WRONLY | O_CREAT | O_TRUNC });
}

/* Returns the open file; *ino is its node id. */
static struct fuse_file_info create(uint64_t dir, const char *name, uint64_t *ino)
{
    call_create(dir, name);
    assert_int_equal(reply, 0);
    *ino = replied.entry.ino;
    return replied.file;
}

/* The caller of the one request that waits has had a signal, and is looked at. */
static void signal_caller(enum caller wish)
{
    const struct request *r = list_entry(core->requests.waiting.next, struct request, link);
    peeked[PEEK_WISH] = wish;
    tell((struct mount_event){ .kind = MOUNT_ON_SIGNAL, .id = r->id });
    pass_time();
}

static void tell_all(void)
{
    while (notify_due_ms(core) != INT64_MAX) {
        tell((struct mount_event){ .kind = MOUNT_ON_TELL });
    }
}

static uint64_t count_events(enum event_kind kind)
{
    tell_all();
    close_session();
    return core->stats.events[kind];
}

static void test_what_is_cached_takes_one_step_and_one_move(void **state)
{
    (void)state;
    const struct fuse_file_info fi = open_file(O_RDONLY);
    static const enum op_kind kinds[] = { OP_LOOKUP, OP_GETATTR, OP_OPEN, OP_READ, OP_RELEASE };
    close_step();
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        const struct op op = { .kind = kinds[i],
                               .req = replied.req,
                               .ino = i == 0 ? FUSE_ROOT_ID : file,
                               .name = "f",
                               .has_file = true,
                               .file = fi,
                               .size = 100 };
        struct mount_moves moves;
        mount_step(core,
                   &(struct mount_event){
                       .kind = MOUNT_ON_OP, .now = core->now, .state = session, .op = &op },
                   &moves);
        assert_int_equal(moves.count, 1);
        assert_ptr_equal(moves.all[0].req, op.req);
        assert_int_not_equal(moves.all[0].report, REPORT_ALWAYS);
        assert_int_equal(moves.waiting_id, 0);
        mount_moves_fini(&moves);
    }
    reopen_step();
}

static void test_a_save_does_not_wake_the_teller(void **state)
{
    (void)state;
    const struct Stat saved = { .czxid = 5, .mzxid = 9, .pzxid = 5, .version = 3, .dataLength = 8 };
    tell_all();
    const struct fuse_file_info fi = open_file(O_WRONLY);
    call_on(OP_WRITE, file, fi, "new");
    answer_data("data /f", &old, "old text");
    call_on(OP_FLUSH, file, fi, NULL);
    uint64_t drops = core->stats.invalidations;
    answer_stat("set /f", &saved);
    assert_int_equal(reply, 0);
    assert_int_equal(core->stats.invalidations, drops + 1);
    assert_int_equal(notify_due_ms(core), INT64_MAX);
    close_session();
}

static void test_what_the_kernel_does_not_take_is_given_back(void **state)
{
    (void)state;
    const struct inode *inode = core_find_path(core, "/f");
    reply_failure = -ENOENT;
    look_up(FUSE_ROOT_ID, "f");
    open_file(O_WRONLY);
    assert_int_equal(inode->nlookup, 1);
    assert_true(list_is_empty(&inode->handles));
}

/* The kernel discards a RELEASEDIR that is still queued at the unmount. */
static void test_unmount_releases_open_directories(void **state)
{
    (void)state;
    const struct listing *names = core_find_path(core, "/")->listing;
    const size_t refs = names->refs;
    call((struct op){ .kind = OP_OPENDIR, .ino = FUSE_ROOT_ID, .has_file = true });
    assert_int_equal(names->refs, refs + 1);
    close_session();
    tell((struct mount_event){ .kind = MOUNT_ON_UNMOUNTED });
    assert_int_equal(names->refs, refs);
}

/* Returns a file that somebody has read through the page cache, and that has got these bytes since. Its time is the same. */
static struct fuse_file_info overtake_a_reader(const char *bytes)
{
    const struct Stat now = {
        .czxid = 5, .mzxid = 9, .pzxid = 5, .version = 3, .dataLength = (int32_t)strlen(bytes)
    };
    const struct fuse_file_info fi = open_file(O_RDONLY);
    assert_false(fi.direct_io);
    call_on(OP_READ, file, fi, NULL);
    tell((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHANGED_EVENT, .path = "/f" });
    answer_data("data /f", &now, bytes);
    return fi;
}

/* The kernel takes over the answer to the chmod by which the helper raises ATTRIB, whatever it has heard since. */
static void expect_chmod_to_keep_the_size(void)
{
    call((struct op){
        .kind = OP_SETATTR, .ino = file, .is_helper = true, .flags = FUSE_SET_ATTR_MODE });
    assert_int_equal(replied.entry.attr.st_size, old.dataLength);
    assert_true(replied.entry.attr_timeout == 0);
}

static void test_the_event_of_an_acl_leaves_a_reader_his_size(void **state)
{
    (void)state;
    overtake_a_reader("a longer text");
    expect_chmod_to_keep_the_size();
}

/* The kernel may have dropped the answer by which he was to start over. */
static void test_also_one_who_was_told_of_the_new_size(void **state)
{
    (void)state;
    const struct fuse_file_info fi = overtake_a_reader("a longer text");
    now_ms += 1000;
    peeked[PEEK_OFFSET] = 0;
    call_on(OP_GETATTR, file, fi, NULL);
    assert_int_not_equal(replied.entry.attr.st_size, old.dataLength);
    expect_chmod_to_keep_the_size();
}

/* Returns whether the kernel, which has the time of the old version, drops its pages if it takes over this GETATTR. */
static bool is_told_to_drop_pages(struct fuse_file_info fi)
{
    now_ms += 1000;
    peeked[PEEK_OFFSET] = 0;
    call_on(OP_GETATTR, file, fi, NULL);
    return replied.entry.attr.st_mtim.tv_nsec != 0;
}

/* The new version has the time and the size of the old one, and the kernel takes over none of the first answers. */
static void test_old_pages_are_told_of_until_new_ones_are_read(void **state)
{
    (void)state;
    const struct fuse_file_info fi = overtake_a_reader("new text");
    tell_all();
    assert_true(is_told_to_drop_pages(fi));
    assert_true(is_told_to_drop_pages(fi));
    assert_true(replied.entry.attr_timeout == 0);
    look_up(FUSE_ROOT_ID, "f");
    assert_true(replied.entry.attr_timeout == 0);

    call_on(OP_READ, file, fi, NULL);
    assert_false(is_told_to_drop_pages(fi));
    assert_true(replied.entry.attr_timeout > 0);
}

/* The teller has not come to the change yet. */
static void test_who_reads_on_in_a_file_that_has_grown_gets_the_rest(void **state)
{
    (void)state;
    const struct fuse_file_info fi = overtake_a_reader("old text!");
    peeked[PEEK_OFFSET] = old.dataLength;
    call_on(OP_GETATTR, file, fi, NULL);
    assert_int_equal(replied.entry.attr.st_size, strlen("old text!"));
}

/* The watch of /f has fired, and the helper is on its way there. */
static void give_head_start(void)
{
    tell_all();
    is_helper_slow = true;
    tell((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHANGED_EVENT, .path = "/f" });
    tell((struct mount_event){ .kind = MOUNT_ON_TELL });
    assert_int_equal(raising.kind, MOVE_RAISE);
    is_helper_slow = false;
}

static void call_helpers_open(void)
{
    call((struct op){ .kind = OP_OPEN, .ino = file, .is_helper = true, .has_file = true });
}

static void answer_change(void)
{
    const struct Stat now = { .czxid = 5, .mzxid = 9, .pzxid = 5, .version = 3, .dataLength = 3 };
    answer_data("data /f", &now, "new");
}

/* The helper's open is refused, and the change is told so often in the usual way. */
static void expect_refusal(uint64_t changes)
{
    assert_int_equal(reply, ECANCELED);
    helper_returns(-ECANCELED);
    if (next_question()) {
        answer_change();
    }
    assert_int_equal(count_events(EVENT_FILE_CHANGED), changes);
    assert_int_equal(core->stats.events_failed, 0);
}

static void test_a_head_start_is_granted_behind_the_read(void **state)
{
    (void)state;
    const struct inode *inode = core_find_path(core, "/f");
    give_head_start();
    call_helpers_open();
    assert_int_equal(reply, NO_REPLY);
    uint64_t drops = core->stats.invalidations;
    answer_change();
    assert_int_equal(reply, 0);
    assert_int_equal(core->stats.invalidations, drops + 1);
    assert_false(replied.file.keep_cache);
    assert_int_equal(inode->telling, 1);
    call((struct op){ .kind = OP_FALLOCATE, .ino = file, .is_helper = true });
    assert_int_equal(inode->telling, 0);
    helper_returns(0);
    assert_int_equal(count_events(EVENT_FILE_CHANGED), 1);
}

static void test_and_at_once_if_that_was_faster(void **state)
{
    (void)state;
    give_head_start();
    answer_change();
    call_helpers_open();
    assert_int_equal(reply, 0);
    helper_returns(0);
    assert_int_equal(count_events(EVENT_FILE_CHANGED), 1);
}

static void test_a_head_start_does_not_wait_for_a_slow_ensemble(void **state)
{
    (void)state;
    give_head_start();
    call_helpers_open();
    pass_time();
    expect_refusal(1);
}

static void test_a_head_start_is_refused_for_a_file_that_has_gone(void **state)
{
    (void)state;
    give_head_start();
    call_helpers_open();
    answer_rc("data /f", ZNONODE);
    expect_refusal(0);
    assert_int_equal(core->stats.events[EVENT_FILE_DELETED], 1);
}

static void test_and_for_one_that_was_opened_meanwhile(void **state)
{
    (void)state;
    give_head_start();
    open_file(O_WRONLY);
    call_helpers_open();
    answer_change();
    expect_refusal(1);
}

static void test_an_ordinary_users_helper_has_no_head_start(void **state)
{
    (void)state;
    tell_all();
    core->is_privileged = false;
    tell((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHANGED_EVENT, .path = "/f" });
    tell((struct mount_event){ .kind = MOUNT_ON_TELL });
    answer_change();
    assert_int_equal(count_events(EVENT_FILE_CHANGED), 1);
    assert_int_equal(core->stats.head_starts, 0);
}

/* The kernel has refused the open by itself, and the helper goes for MODIFY alone. */
static void test_a_head_start_sets_no_time(void **state)
{
    (void)state;
    give_head_start();
    call((struct op){
        .kind = OP_SETATTR, .ino = file, .is_helper = true, .flags = FUSE_SET_ATTR_MTIME });
    expect_refusal(1);
}

/* The kernel was told that it is empty, and would read by that size if it dropped the answer with the true one. */
static void test_a_file_that_has_just_become_readable_is_read_directly(void **state)
{
    (void)state;
    const struct Stat secret = { .czxid = 9, .mzxid = 9, .pzxid = 9, .dataLength = 1 };
    call((struct op){ .kind = OP_LOOKUP, .ino = FUSE_ROOT_ID, .name = "s" });
    while (reply == NO_REPLY) {
        answer_ask(next_question(), &(struct zkc_result){ .rc = ZNOAUTH });
    }
    assert_int_equal(replied.entry.attr.st_size, 0);
    call((struct op){ .kind = OP_LOOKUP, .ino = FUSE_ROOT_ID, .name = "s" });
    answer_names("names /s", &secret, "");
    answer_data("data /s", &secret, "x");
    answer_acl("acl /s", &secret);
    call((struct op){ .kind = OP_OPEN, .ino = replied.entry.ino, .has_file = true });
    assert_int_equal(reply, 0);
    assert_true(replied.file.direct_io);
}

/* Returns how long after its close a scratch file is stored, if the process that wrote it has exited. */
static int64_t store_delay_ms(const char *name)
{
    uint64_t ino;
    peeked[PEEK_PROCESS] = THREAD;
    peeked[PEEK_IS_ALIVE] = false;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, name, &ino);
    call_on(OP_WRITE, ino, fi, "x");
    call_on(OP_RELEASE, ino, fi, NULL);
    int64_t delay_ms = 0;
    for (; !next_question() && delay_ms < 5000; delay_ms++) {
        if (++now_ms >= core->chores.due_ms) {
            answer_ask(list_entry(timers.prev, struct ask, link), &(struct zkc_result){ 0 });
        }
    }
    close_session();
    return delay_ms;
}

static void test_a_backup_is_stored_soon_after_its_writer_exits(void **state)
{
    (void)state;
    assert_in_range(store_delay_ms("g~"), 0, 200);
}

static void test_a_temporary_file_waits_half_a_second_for_its_rename(void **state)
{
    (void)state;
    assert_int_equal(store_delay_ms("g.tmp"), 500);
}

/* cp and tar take a file for replaced whose inode number changes between their stat and their open. */
static void test_a_scratch_file_is_not_stored_right_behind_a_look(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "g.tmp", &ino);
    call_on(OP_WRITE, ino, fi, "x");
    call_on(OP_RELEASE, ino, fi, NULL);
    int64_t closed_ms = now_ms;
    while (!next_question()) {
        assert_in_range(now_ms - closed_ms, 0, 2000); /* however often it is looked at */
        now_ms += 50;
        look_up(FUSE_ROOT_ID, "g.tmp");
        if (now_ms >= core->chores.due_ms) {
            answer_ask(list_entry(timers.next, struct ask, link), &(struct zkc_result){ 0 });
        }
    }
    assert_string_equal(text_of(next_question()), "acl /g"); /* which its create is to get */
    assert_true(now_ms - closed_ms > 1000);
    close_session();
}

/* ---- an answer is lost, and a read comes before the look ----------------------------------------------------------- */

/* Returns how many events a save of "new text" raises, if the znode has these bytes afterwards. */
static uint64_t events_of_lost_save(const char *found)
{
    const struct Stat now = { .czxid = 5, .mzxid = 9, .pzxid = 5, .version = 3, .dataLength = 8 };
    const struct fuse_file_info fi = open_file(O_WRONLY);
    call_on(OP_WRITE, file, fi, "new");
    answer_data("data /f", &old, "old text");
    call_on(OP_FLUSH, file, fi, NULL);
    fetch_value(core, core_find_path(core, "/f"), NULL, NULL);
    answer_rc("set /f", ZCONNECTIONLOSS);
    answer_data("data /f", &now, found);
    tell_all();
    answer_data("data /f", &now, found);
    tell_all();
    close_session();
    return core->stats.events[EVENT_FILE_CHANGED];
}

static void test_a_save_that_is_found_again_raises_no_event(void **state)
{
    (void)state;
    assert_int_equal(events_of_lost_save("new text"), 0);
    assert_int_equal(reply, 0);
}

static void test_what_is_found_in_its_place_does(void **state)
{
    (void)state;
    assert_int_equal(events_of_lost_save("not ours"), 1);
    assert_int_not_equal(reply, 0);
}

static void test_a_deletion_that_is_found_again_raises_no_event(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" });
    fetch_value(core, core_find_path(core, "/f"), NULL, NULL);
    answer_rc("delete /f", ZCONNECTIONLOSS);
    answer_rc("data /f", ZNONODE);
    answer_rc("stat /f", ZNONODE);
    assert_int_equal(reply, 0);
    tell_all();
    assert_int_equal(core->stats.events[EVENT_FILE_DELETED], 0);
}

static void test_a_creation_that_is_found_again_raises_no_event(void **state)
{
    (void)state;
    const struct Stat root = { .czxid = 1, .mzxid = 1, .pzxid = 9, .numChildren = 2 };
    const struct Stat empty = { .czxid = 9, .mzxid = 9, .pzxid = 9 };
    call((struct op){ .kind = OP_CREATE,
                      .ino = FUSE_ROOT_ID,
                      .name = "g",
                      .flags = 0644,
                      .has_file = true,
                      .file.flags = O_WRONLY | O_CREAT | O_SYNC });
    tell((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHILD_EVENT, .path = "/" });
    answer_rc("create /g", ZCONNECTIONLOSS);
    answer_names("names /", &root, "f,g");
    answer_stat("stat /g", &empty);
    answer_stat("stat /g", &empty);
    answer_names("names /g", &empty, "");
    answer_data("data /g", &empty, "");
    answer_acl("acl /g", &empty);
    assert_int_equal(reply, 0);
    tell_all();
    assert_int_equal(core->stats.events[EVENT_FILE_CREATED], 0);
    close_session();
}

/* The name is listed for the new znode before the mount knows that it has deleted the old one. */
static void test_a_name_that_is_taken_again_behind_a_lost_deletion_is_listed(void **state)
{
    (void)state;
    const struct Stat root = { .czxid = 1, .mzxid = 1, .pzxid = 9, .numChildren = 1 };
    const struct Stat anew = { .czxid = 9, .mzxid = 9, .pzxid = 9, .dataLength = 1 };
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" });
    tell((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHILD_EVENT, .path = "/" });
    answer_rc("delete /f", ZCONNECTIONLOSS);
    answer_names("names /", &root, "f");
    answer_stat("stat /f", &anew);
    assert_int_equal(reply, 0);
    answer_stat("stat /f", &anew);
    assert_true(listing_has(core->cache.table.root->listing, "f"));
    assert_int_equal(count_events(EVENT_FILE_CREATED), 1);
}

/* Returns how many DELETE events a file raises that is gone before its CREATE is. */
static uint64_t events_of_brief_file(bool is_looked_at)
{
    const struct Stat root = { .czxid = 1, .mzxid = 1, .pzxid = 9, .numChildren = 2 };
    const struct Stat brief = { .czxid = 9, .mzxid = 9, .ephemeralOwner = 2, .dataLength = 1 };
    tell((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHILD_EVENT, .path = "/" });
    answer_names("names /", &root, "f,g");
    answer_stat("stat /g", &brief);
    struct inode *g = core_find_path(core, "/g");
    if (is_looked_at) {
        g->perms_known = true;
        look_up(FUSE_ROOT_ID, "g");
        g->nlookup = 0; /* the helper's own look-up makes the kernel forget it */
    }
    cache_learn_gone(&core->cache, g);
    return count_events(EVENT_FILE_DELETED);
}

static void test_a_brief_file_that_nobody_has_seen_raises_no_event(void **state)
{
    (void)state;
    assert_int_equal(events_of_brief_file(false), 0);
}

static void test_the_end_of_one_that_somebody_has_seen_does(void **state)
{
    (void)state;
    assert_int_equal(events_of_brief_file(true), 1);
}

/* No new connection is to come, at which it would be tried again. */
static void test_a_directory_that_times_out_on_a_good_line_is_armed_again(void **state)
{
    (void)state;
    struct inode *dir = inode_add(&core->cache.table, core->cache.table.root, "/d", INODE_DIR);
    dir->nlookup = 1;
    cover_step(&dir->cover, COVER_DATA_KNOWN);
    fetch_arm(core, dir, NULL, NULL);
    answer_rc("names /d", ZOPERATIONTIMEOUT);
    answer_names("names /d", &made, "");
    assert_true(cover_is_armed(dir->cover));
}

/* ---- signals ------------------------------------------------------------------------------------------------------- */

static void test_a_signal_does_not_end_a_close(void **state)
{
    (void)state;
    const struct fuse_file_info fi = open_file(O_WRONLY | O_APPEND);
    call_on(OP_WRITE, file, fi, "more");
    call_on(OP_FLUSH, file, fi, NULL);
    signal_caller(CALLER_WAITS);
    now_ms += 60000;
    pass_time();
    assert_int_equal(reply, NO_REPLY);
    answer_data("data /f", &old, "old text");
    answer_rc("set /f", ZBADARGUMENTS);
    assert_int_equal(reply, EINVAL);
}

static void test_a_change_that_waits_for_a_server_is_called_back(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = "d" });
    struct ask *create = next_question();
    signal_caller(CALLER_DIES);
    struct ask *withdraw = list_entry(questions.prev, struct ask, link);
    assert_int_equal(withdraw->kind, ASK_WITHDRAW);
    assert_int_equal(withdraw->id, create->id);
    answer_ask(withdraw, &(struct zkc_result){ .rc = ZOK });
    assert_int_equal(reply, NO_REPLY); /* it may have been sent */
    answer_rc("create /d", ZKC_WITHDRAWN);
    assert_int_equal(reply, EINTR);
}

static void test_a_change_that_may_have_been_done_is_not_called_back(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = "d" });
    answer_rc("create /d", ZCONNECTIONLOSS);
    answer_rc("stat /d", ZNONODE);
    now_ms += 60000;
    signal_caller(CALLER_ASKS);
    assert_int_equal(reply, NO_REPLY);
    answer_rc("create /d", ZNOAUTH);
    assert_int_equal(reply, EIO);
}

static void test_who_is_told_that_nothing_is_changed_changes_nothing(void **state)
{
    (void)state;
    call((struct op){
        .kind = OP_SETATTR, .ino = file, .flags = FUSE_SET_ATTR_MTIME | FUSE_SET_ATTR_MTIME_NOW });
    signal_caller(CALLER_DIES);
    assert_int_equal(reply, EINTR);
    answer_data("data /f", &old, "old text");
    assert_int_equal(next_question()->refusal, ZKC_WITHDRAWN);
    answer_ask(next_question(), &(struct zkc_result){ .rc = ZKC_WITHDRAWN });
}

/* The caller of the request that waits is killed. The kernel takes his call for failed, and raises no event. */
static void kill_caller(void)
{
    now_ms += 5000;
    signal_caller(CALLER_DIES);
    assert_int_equal(reply, EINTR);
    struct ask *withdrawal = list_entry(questions.prev, struct ask, link);
    assert_int_equal(withdrawal->kind, ASK_WITHDRAW);
    answer_ask(withdrawal, &(struct zkc_result){ .rc = ZOK }); /* too late */
}

static void test_the_save_of_who_was_killed_is_told(void **state)
{
    (void)state;
    const struct Stat saved = { .czxid = 5, .mzxid = 9, .pzxid = 5, .version = 3, .dataLength = 8 };
    const struct fuse_file_info fi = open_file(O_WRONLY);
    call_on(OP_WRITE, file, fi, "new");
    answer_data("data /f", &old, "old text");
    call_on(OP_FLUSH, file, fi, NULL);
    kill_caller();
    answer_stat("set /f", &saved);
    assert_int_equal(count_events(EVENT_FILE_CHANGED), 1);
}

static void test_the_deletion_of_who_was_killed_is_told(void **state)
{
    (void)state;
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" });
    kill_caller();
    tell((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_DELETED_EVENT, .path = "/f" });
    answer_rc("delete /f", ZOK);
    answer_rc("data /f", ZNONODE);
    assert_int_equal(count_events(EVENT_FILE_DELETED), 1);
}

static void test_the_directory_of_who_was_killed_is_told(void **state)
{
    (void)state;
    const struct Stat empty = { .czxid = 9, .mzxid = 9, .pzxid = 9 };
    call((struct op){ .kind = OP_MKDIR, .ino = FUSE_ROOT_ID, .name = "d" });
    kill_caller();
    answer_stat("create /d", &empty);
    assert_int_equal(count_events(EVENT_DIR_CREATED), 1);
}

static void test_the_acl_of_who_was_killed_is_told(void **state)
{
    (void)state;
    static const char acl[] = "ip:127.0.0.1:r";
    struct Stat changed = old;
    changed.aversion++;
    call((struct op){ .kind = OP_SETXATTR,
                      .ino = file,
                      .name = "user.zk.acl",
                      .bytes = acl,
                      .size = strlen(acl) });
    answer_acl("acl /f", &old);
    kill_caller();
    answer_stat("set acl /f", &changed);
    answer_data("data /f", &changed, "old text");
    assert_int_equal(count_events(EVENT_ATTRIB), 1);
}

/* Up to the multi, in which f becomes g. */
static void begin_rename(void)
{
    call((struct op){ .kind = OP_RENAME,
                      .ino = FUSE_ROOT_ID,
                      .name = "f",
                      .new_dir = FUSE_ROOT_ID,
                      .new_name = "g" });
    answer_data("data /f", &old, "old text");
    answer_rc("names /g", ZNONODE);
    answer_rc("data /g", ZNONODE);
    answer_rc("acl /g", ZNONODE);
    answer_data("data /f", &old, "old text");
    answer_acl("acl /f", &old);
    answer_names("names /f", &old, "");
}

static void test_the_rename_of_who_was_killed_is_left_to_the_watches(void **state)
{
    (void)state;
    begin_rename();
    kill_caller();
    answer_rc("multi /g", ZOK);
    tell((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_DELETED_EVENT, .path = "/f" });
    answer_rc("data /f", ZNONODE);
    assert_int_equal(count_events(EVENT_FILE_DELETED), 1);
}

/* The kernel has to move the name, since the mount has. */
static void test_a_rename_that_is_done_does_not_fail_for_who_is_killed(void **state)
{
    (void)state;
    begin_rename();
    answer_rc("multi /g", ZOK);
    now_ms += 5000;
    signal_caller(CALLER_DIES);
    assert_int_equal(reply, 0);
    close_session();
}

/* ---- births -------------------------------------------------------------------------------------------------------- */

/* The shell has closed a duplicate of the descriptor, and the command has written only a part so far. */
static void test_a_part_of_a_new_file_is_not_its_first_value(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    peeked[PEEK_HAS_OPEN] = true;
    call_on(OP_FLUSH, ino, fi, NULL);
    assert_int_equal(reply, 0);
    call_on(OP_WRITE, ino, fi, "the first half");
    pass_time();
    pass_time();
    assert_int_equal(next_question()->len, 0);
    answer_rc("create /n", ZNOAUTH);
}

/* The kernel had found the name free. Then it was listed, and what it is has not been read yet. */
static void expect_a_listed_directory_to_refuse_the_open(const char *name)
{
    const struct Stat grown = { .czxid = 1, .mzxid = 1, .pzxid = 9, .numChildren = 2 };
    const struct Stat dir = { .czxid = 9, .mzxid = 9, .pzxid = 10, .numChildren = 1 };
    char names[32];
    snprintf(names, sizeof(names), "f,%s", name);
    tell((struct mount_event){ .kind = MOUNT_ON_WATCH, .type = ZOO_CHILD_EVENT, .path = "/" });
    answer_names("names /", &grown, names);
    call_create(FUSE_ROOT_ID, name);
    for (struct ask *a; reply == NO_REPLY && (a = next_question()) != NULL;) {
        const struct String_vector below = { 1, (char *[]){ (char[]){ "x" } } };
        answer_ask(a, &(struct zkc_result){ .rc = a->kind == ASK_CREATE ? ZNODEEXISTS : ZOK,
                                            .stat = &dir,
                                            .value_len = -1,
                                            .names = &below,
                                            .acl = &ZOO_OPEN_ACL_UNSAFE });
    }
    assert_int_equal(reply, EISDIR);
    close_session();
}

static void test_a_name_that_is_listed_and_not_read_yet_is_no_new_file(void **state)
{
    (void)state;
    expect_a_listed_directory_to_refuse_the_open("n");
}

static void test_nor_is_it_a_scratch_file(void **state)
{
    (void)state;
    expect_a_listed_directory_to_refuse_the_open("n.tmp");
}

/* Returns the errno of `echo x > n`, whose create ends with create_rc. The mount may not read n. */
static int errno_of_unreadable_new_file(int create_rc)
{
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_WRITE, ino, fi, "x");
    call_on(OP_FLUSH, ino, fi, NULL);
    answer_rc("create /n", create_rc);
    answer_rc("data /n", ZNOAUTH);
    answer_rc("stat /n", ZNOAUTH);
    return reply;
}

static void test_a_lost_create_that_may_not_be_read_back_is_unknown(void **state)
{
    (void)state;
    assert_int_equal(errno_of_unreadable_new_file(ZCONNECTIONLOSS), EIO);
}

/* Somebody else may have read and deleted it before the look. */
static void test_also_one_that_is_missing_and_is_refused_the_second_time(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_WRITE, ino, fi, "x");
    call_on(OP_FLUSH, ino, fi, NULL);
    answer_rc("create /n", ZCONNECTIONLOSS);
    answer_rc("data /n", ZNONODE);
    answer_rc("create /n", ZNOAUTH);
    assert_int_equal(reply, EIO);
    answer_rc("stat /n", ZNONODE);
}

/* The create may have been done, and added to since: a second try would store the line twice. */
static void test_and_one_that_has_other_bytes(void **state)
{
    (void)state;
    uint64_t ino;
    const struct Stat added = {
        .czxid = 9, .mzxid = 10, .pzxid = 9, .version = 1, .dataLength = 4
    };
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    call_on(OP_WRITE, ino, fi, "x\n");
    call_on(OP_FLUSH, ino, fi, NULL);
    answer_rc("create /n", ZCONNECTIONLOSS);
    answer_data("data /n", &added, "x\ny\n");
    assert_int_equal(reply, EIO);
    answer_stat("stat /n", &added);
    assert_true(listing_has(core->cache.table.root->listing, "n"));
    close_session();
}

static void answer_rename_to_g(int rc)
{
    answer_rc("names /g", ZNONODE);
    answer_rc("data /g", ZNONODE);
    answer_rc("acl /g", ZNONODE);
    answer_rc("multi /g", rc);
}

static void test_and_one_that_is_made_by_a_rename(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "g.tmp", &ino);
    call_on(OP_RELEASE, ino, fi, NULL);
    call((struct op){ .kind = OP_RENAME,
                      .ino = FUSE_ROOT_ID,
                      .name = "g.tmp",
                      .new_dir = FUSE_ROOT_ID,
                      .new_name = "g" });
    answer_rename_to_g(ZCONNECTIONLOSS);
    answer_rc("data /g", ZNONODE);
    answer_rename_to_g(ZNOAUTH);
    assert_int_equal(reply, EIO);
}

static void test_a_name_that_an_unreadable_file_has_is_refused(void **state)
{
    (void)state;
    assert_int_equal(errno_of_unreadable_new_file(ZNODEEXISTS), EACCES);
}

static void test_a_new_file_that_is_read_late_raises_no_event(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi = create(FUSE_ROOT_ID, "n", &ino);
    const struct Stat born = { .czxid = 9, .mzxid = 9, .pzxid = 9, .dataLength = 1 };
    call_on(OP_WRITE, ino, fi, "x");
    call_on(OP_FLUSH, ino, fi, NULL);
    answer_rc("create /n", ZCONNECTIONLOSS);
    answer_data("data /n", &born, "x");
    answer_rc("names /n", ZOPERATIONTIMEOUT);
    answer_rc("data /n", ZOPERATIONTIMEOUT);
    answer_rc("acl /n", ZOPERATIONTIMEOUT);
    answer_names("names /n", &born, "");
    assert_int_equal(count_events(EVENT_FILE_CHANGED), 0);
}

/* Two threads write at once. Until there is a znode, the handle stands for the directory. */
static void test_a_second_write_waits_for_the_znode_of_the_first(void **state)
{
    (void)state;
    uint64_t ino;
    const struct fuse_file_info fi =
        create(look_up(look_up(FUSE_ROOT_ID, ".zk"), "service"), "s", &ino);
    call_on(OP_WRITE, ino, fi, "1");
    call_on(OP_WRITE, ino, fi, "2");
    answer("create /s", &(struct zkc_result){ .rc = ZOK, .name = "/s", .stat = &made });
    answer_data("data /s", &made, "1");
    tell_all();
    assert_memory_equal(next_question()->data, "2", 1);
    answer_rc("set /s", ZBADARGUMENTS);
    assert_int_equal(reply, EINVAL);
}

/* ---- put-off renames ----------------------------------------------------------------------------------------------- */

/* mv has renamed /f to /f~, and ended. The mount looks at /f before it does the same. */
static void rename_away(void)
{
    call((struct op){ .kind = OP_RENAME,
                      .ino = FUSE_ROOT_ID,
                      .name = "f",
                      .new_dir = FUSE_ROOT_ID,
                      .new_name = "f~" });
    answer_acl("acl /f", &old);
    answer_data("data /f", &old, "old text");
    answer_rc("names /f~", ZNONODE);
    answer_rc("data /f~", ZNONODE);
    answer_rc("acl /f~", ZNONODE);
    assert_int_equal(reply, 0);
    now_ms += 5000;
    pass_time();
}

static void test_an_acl_that_is_set_while_the_rename_is_sent_follows_it(void **state)
{
    (void)state;
    static const char acl[] = "ip:127.0.0.1:r";
    rename_away();
    answer_stat("stat /f", &old);
    call((struct op){ .kind = OP_SETXATTR,
                      .ino = file,
                      .name = "user.zk.acl",
                      .bytes = acl,
                      .size = strlen(acl) });
    assert_int_equal(reply, 0);
    answer_rc("multi /f~", ZOK);
    answer_acl("acl /f~", &made);
    assert_string_equal(text_of(next_question()), "set acl /f~");
    assert_string_equal(next_question()->acl->data[0].id.id, "127.0.0.1");
    close_session();
}

static void test_a_put_off_rename_spares_a_znode_that_was_made_anew(void **state)
{
    (void)state;
    struct Stat other = old;
    other.czxid = other.mzxid = 20;
    rename_away();
    answer_stat("stat /f", &other);
    assert_true(list_is_empty(&core->aways.all));
    list_for_each (l, &questions) {
        assert_int_not_equal(list_entry(l, struct ask, link)->kind, ASK_MULTI);
    }
    close_session();
}

/* ---- the end ------------------------------------------------------------------------------------------------------- */

/* install has deleted /f, and is expected to make it again. */
static void put_away(void)
{
    static const struct zoo_op_result would_do[] = { { .err = ZOK },
                                                     { .err = ZOK },
                                                     { .err = ZNONODE } };
    peeked[PEEK_REPLACER] = now_ms;
    peeked[PEEK_IS_ALIVE] = true;
    call((struct op){ .kind = OP_UNLINK, .ino = FUSE_ROOT_ID, .name = "f" });
    answer("multi /f", &(struct zkc_result){ .rc = ZNONODE, .results = would_do });
    assert_int_equal(reply, 0);
    pass_time();
    expect_silence();
}

static void test_umount_waits_for_what_is_put_off(void **state)
{
    (void)state;
    put_away();
    call((struct op){ .kind = OP_STATFS, .ino = FUSE_ROOT_ID });
    assert_int_equal(reply, 0); /* df does not */

    peeked[PEEK_IS_UMOUNT] = true;
    call((struct op){ .kind = OP_STATFS, .ino = FUSE_ROOT_ID });
    answer_stat("stat /f", &old);
    assert_int_equal(reply, NO_REPLY);
    answer_rc("multi /f", ZOK);
    assert_int_equal(reply, 0);
}

static void test_umount_does_not_wait_for_a_server(void **state)
{
    (void)state;
    put_away();
    set_connected(false);
    peeked[PEEK_IS_UMOUNT] = true;
    call((struct op){ .kind = OP_STATFS, .ino = FUSE_ROOT_ID });
    assert_int_equal(reply, 0);
}

static void test_a_mount_that_stops_is_settled_when_all_is_stored(void **state)
{
    (void)state;
    put_away();
    tell((struct mount_event){ .kind = MOUNT_ON_STOP });
    answer_stat("stat /f", &old);
    assert_false(is_settled);
    answer_rc("multi /f", ZOK);
    assert_true(is_settled);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, world_end)
    const struct CMUnitTest tests[] = {
        TEST(test_what_is_cached_takes_one_step_and_one_move),
        TEST(test_a_save_does_not_wake_the_teller),
        TEST(test_what_the_kernel_does_not_take_is_given_back),
        TEST(test_unmount_releases_open_directories),
        TEST(test_the_event_of_an_acl_leaves_a_reader_his_size),
        TEST(test_also_one_who_was_told_of_the_new_size),
        TEST(test_old_pages_are_told_of_until_new_ones_are_read),
        TEST(test_who_reads_on_in_a_file_that_has_grown_gets_the_rest),
        TEST(test_a_head_start_is_granted_behind_the_read),
        TEST(test_and_at_once_if_that_was_faster),
        TEST(test_a_head_start_does_not_wait_for_a_slow_ensemble),
        TEST(test_a_head_start_is_refused_for_a_file_that_has_gone),
        TEST(test_and_for_one_that_was_opened_meanwhile),
        TEST(test_an_ordinary_users_helper_has_no_head_start),
        TEST(test_a_head_start_sets_no_time),
        TEST(test_a_file_that_has_just_become_readable_is_read_directly),
        TEST(test_a_backup_is_stored_soon_after_its_writer_exits),
        TEST(test_a_temporary_file_waits_half_a_second_for_its_rename),
        TEST(test_a_scratch_file_is_not_stored_right_behind_a_look),
        TEST(test_a_save_that_is_found_again_raises_no_event),
        TEST(test_what_is_found_in_its_place_does),
        TEST(test_a_deletion_that_is_found_again_raises_no_event),
        TEST(test_a_creation_that_is_found_again_raises_no_event),
        TEST(test_a_name_that_is_taken_again_behind_a_lost_deletion_is_listed),
        TEST(test_a_brief_file_that_nobody_has_seen_raises_no_event),
        TEST(test_the_end_of_one_that_somebody_has_seen_does),
        TEST(test_a_directory_that_times_out_on_a_good_line_is_armed_again),
        TEST(test_a_signal_does_not_end_a_close),
        TEST(test_a_change_that_waits_for_a_server_is_called_back),
        TEST(test_a_change_that_may_have_been_done_is_not_called_back),
        TEST(test_who_is_told_that_nothing_is_changed_changes_nothing),
        TEST(test_the_save_of_who_was_killed_is_told),
        TEST(test_the_deletion_of_who_was_killed_is_told),
        TEST(test_the_directory_of_who_was_killed_is_told),
        TEST(test_the_acl_of_who_was_killed_is_told),
        TEST(test_the_rename_of_who_was_killed_is_left_to_the_watches),
        TEST(test_a_rename_that_is_done_does_not_fail_for_who_is_killed),
        TEST(test_a_part_of_a_new_file_is_not_its_first_value),
        TEST(test_a_name_that_is_listed_and_not_read_yet_is_no_new_file),
        TEST(test_nor_is_it_a_scratch_file),
        TEST(test_a_lost_create_that_may_not_be_read_back_is_unknown),
        TEST(test_also_one_that_is_missing_and_is_refused_the_second_time),
        TEST(test_and_one_that_has_other_bytes),
        TEST(test_and_one_that_is_made_by_a_rename),
        TEST(test_a_name_that_an_unreadable_file_has_is_refused),
        TEST(test_a_new_file_that_is_read_late_raises_no_event),
        TEST(test_a_second_write_waits_for_the_znode_of_the_first),
        TEST(test_an_acl_that_is_set_while_the_rename_is_sent_follows_it),
        TEST(test_a_put_off_rename_spares_a_znode_that_was_made_anew),
        TEST(test_umount_waits_for_what_is_put_off),
        TEST(test_umount_does_not_wait_for_a_server),
        TEST(test_a_mount_that_stops_is_settled_when_all_is_stored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
