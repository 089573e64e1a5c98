/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "fusefs/core/tree/deletion_record.h"
#include "fusefs/core/tree/inode.h"

enum { ZXID = 77 };

struct change {
    const char *what;
    int steps;     /* of the directory's cversion */
    unsigned gone; /* names */
    size_t come;
    bool is_told_late;
    bool is_dated; /* the txn that deleted is known */
};

static const struct change changes[] = {
    { "a name was deleted", 1, 1, 0, false, true },
    { "one was created", 1, 0, 1, false, false },
    { "created, then deleted another, or both at once", 2, 1, 1, true, true },
    { "deleted, then created another", 2, 1, 1, false, false },
    { "one that was not seen came and went", 2, 0, 0, false, true },
    { "two were deleted", 2, 2, 0, true, false },
    { "more has happened than can be told apart", 5, 1, 0, true, false },
};

static void test_which_txn_deleted_a_name(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        const struct change *c = &changes[i];
        struct inode_table t;
        inode_table_init(&t, 1);
        struct inode *dir = inode_ref(inode_add(&t, t.root, "/d", INODE_DIR));
        struct inode *file = inode_ref(inode_add(&t, dir, "/d/f", INODE_FILE));
        struct Stat stat = { .cversion = 10, .pzxid = ZXID - 1 };
        deletion_record_resolve(&t, dir, &stat);
        dir->dir.deletions.zxid = 0;
        for (unsigned n = 0; n < c->gone; n++) {
            deletion_record_note(file);
        }
        file->end.is_event_late = c->is_told_late;
        stat.cversion += c->steps;
        stat.pzxid = ZXID;
        dir->dir.deletions.come = c->come;
        deletion_record_resolve(&t, dir, &stat);
        if ((dir->dir.deletions.zxid == ZXID) != c->is_dated ||
            (file->end.zxid == ZXID) != (c->is_dated && c->gone == 1)) {
            fail_msg("%s", c->what);
        }
        inode_table_fini(&t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_which_txn_deleted_a_name) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
