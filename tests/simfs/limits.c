/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/limits.h"

#include <fcntl.h>
#include <string.h>

#include "tests/simfs/calls.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/exemptions.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/vnode.h"

enum { DELIVERY_US = 50000, VALUE_BYTES_MAX = 32 };

static const char old_value[] = "old";
static const char new_value[] = "NEW, LONGER";
static const char mixed_value[] = "old, LONGER";

static bool is_invalidating;

/* Holds open the window in which an invalidation overtakes a reply: the kernel discards every size of this inode. */
static void invalidate(void *arg)
{
    struct vnode *v = arg;
    while (is_invalidating) {
        v->attr_version = v->machine->attr_version + 1;
        vnode_doubt(v);
        fiber_pause(1);
    }
    v->attr_version = v->machine->attr_version;
}

static void read_more(int fd, char value[VALUE_BYTES_MAX])
{
    size_t len = strlen(value);
    if (call_read(fd, value + len, VALUE_BYTES_MAX - 1 - len) < 0) {
        timeline_fail("a read fails");
    }
}

/* Fills `value` with one pass of two reads, just after a remote change. The kernel handles the reply to another process's
 * stat between them. */
static void read_after_change(const char *path, bool discards_sizes, char value[VALUE_BYTES_MAX])
{
    struct machine *m = process_current()->machine;
    struct vnode *v;
    char first[VALUE_BYTES_MAX] = "";
    ensemble_create(path, old_value, (int)strlen(old_value), 0);
    fiber_pause(DELIVERY_US);
    int fd = call_open(path, O_RDONLY);
    if (fd < 0 || vnode_walk(m, path, NULL, &v) != 0) {
        timeline_fail("cannot open %s", path);
    }
    read_more(fd, first);
    read_more(fd, first);
    call_rewind(fd);

    is_invalidating = discards_sizes;
    struct fiber *invalidator = fiber_start("the invalidator", process_new(m), invalidate, v);
    ensemble_set(path, new_value, (int)strlen(new_value), -1);
    fiber_pause(DELIVERY_US);

    struct process *reader = process_current();
    uint64_t asked_at = m->attr_version;
    struct fuse_attr attr;
    fiber_set_context(process_new(m));
    call_stat(path, &attr);
    fiber_set_context(reader);

    read_more(fd, value);
    is_invalidating = false;
    fiber_join(invalidator);
    vnode_learn(v, &attr, 0, 0, asked_at);
    read_more(fd, value);
    call_close(fd);
    vnode_unref(v);
}

static void expect_pass(const char *path, bool discards_sizes, const char *expected)
{
    char value[VALUE_BYTES_MAX] = "";
    read_after_change(path, discards_sizes, value);
    if (strcmp(value, expected) != 0) {
        timeline_fail("a pass over %s returns \"%s\" instead of \"%s\"", path, value, expected);
    }
}

void limits_run(void)
{
    struct machine *m = machine_begin(false);
    fiber_set_context(process_new(m));
    expect_pass("/undisturbed", false, new_value);
    if (m->has_page_cache) {
        expect_pass("/overtaken", true, mixed_value);
        exemption_use(EXEMPT_NEW_TAIL);
    } else {
        expect_pass("/overtaken", true, new_value);
    }
    machine_end(m);
}
