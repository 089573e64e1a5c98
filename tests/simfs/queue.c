/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/simfs/queue.h"

#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "fusefs/runtime/runtime.h"
#include "tests/simfs/calls.h"
#include "tests/simfs/ensemble.h"
#include "tests/simfs/fiber.h"
#include "tests/simfs/machine.h"
#include "tests/simfs/process_model.h"
#include "tests/simfs/timeline.h"
#include "tests/simfs/zkc_model.h"

enum { ITEMS_MAX = 40, ITEM_BYTES = 16 };

static const char dir_path[] = "/queue";

struct item {
    char text[ITEM_BYTES];
    bool was_connected; /* when it was made */
    bool is_added;      /* as who did it was told */
    int found;
};

static struct item items[ITEMS_MAX];
static int item_count;

void queue_begin(void)
{
    ensemble_create(dir_path, NULL, -1, 0);
}

void queue_add(void)
{
    const struct zkc *z = process_current()->machine->fs->zkc;
    if (item_count == ITEMS_MAX) {
        return;
    }
    struct item *item = &items[item_count++];
    int len = snprintf(item->text, sizeof(item->text), "item %08d\n", item_count);
    uint64_t connection = zkc_model_connection(z);
    bool is_ephemeral = chance_one_in(3);
    int fd = call_open(is_ephemeral ? "/queue/.zk/ephemeral-sequential/item-"
                                    : "/queue/.zk/sequential/item-",
                       O_WRONLY | O_CREAT | O_TRUNC);
    if (fd < 0) {
        return;
    }
    item->was_connected = connection && connection == zkc_model_connection(z);
    ssize_t written = call_write(fd, item->text, (size_t)len);
    if (is_ephemeral) {
        fiber_pause(chance_below(20000));
    }
    int rc = call_close(fd);
    timeline_note("queued    %.13s: %zd, %d", item->text, written, rc);
    item->is_added = written == len && rc == 0 && !is_ephemeral;
}

static bool was_empty(const struct entry *e)
{
    bool was = false;
    for (size_t i = 0; i < e->count; i++) {
        was = was || (e->moments[i].is_there && e->moments[i].data_hash == ensemble_hash(NULL, 0));
    }
    return was;
}

static void check_item(void *arg, const char *name)
{
    char path[ENSEMBLE_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/%s", dir_path, name);
    const struct entry *e = ensemble_entry(path);
    (void)arg;
    if (e->stat.ephemeralOwner > 0) {
        timeline_fail("%s is there, though nobody has it open", path);
    }
    for (int i = 0; i < item_count; i++) {
        bool is_it = e->data && strcmp(e->data, items[i].text) == 0;
        items[i].found += is_it;
        if (is_it && items[i].was_connected && was_empty(e)) {
            timeline_fail("%s was there without its text", path);
        }
    }
}

void queue_check(void)
{
    ensemble_each_child(dir_path, check_item, NULL);
    for (int i = 0; i < item_count; i++) {
        if (items[i].is_added && items[i].found != 1) {
            timeline_fail("%.13s was added, and is there %d times", items[i].text, items[i].found);
        }
    }
}
